set -e
print_files
echo "${marker}end"
