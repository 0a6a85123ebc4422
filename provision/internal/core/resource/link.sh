# point NAME TARGET creates or replaces a symbolic link.
point() {
  rm -f ".$1"
  ln -sfn "$2" ".$1"
  # uutils 0.0.30 moves no link over one to a directory.
  mv -fT ".$1" "$1" 2>/dev/null || { [ -L "$1" ]; rm -f "$1"; mv -T ".$1" "$1"; }
}
