echo; echo "${marker}traces"
traces
echo; echo "${marker}end"
