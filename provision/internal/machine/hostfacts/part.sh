storage
if [ "$changing" ]; then
  system
  section addresses; ip -4 -o addr show && section networkend
  section begin; date +%s.%N
fi
section end
