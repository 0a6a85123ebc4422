echo; echo "${marker}sudo ${SUDO_USER:-}"
sudolist
echo; echo "${marker}end"
