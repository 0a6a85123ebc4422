set -e
ln -sfn "$1" "$3"
ln -sfn "$2" "$4"
