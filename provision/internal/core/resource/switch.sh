# Points "current" in $dir to the staged $version.
set -eu
cd "$dir"
if [ "$(head -n 1 "$version/record.drover")" != "$digest" ]; then
  echo "$PWD/$version is not the release that is wanted: run the same command again" >&2
  exit 1
fi
was=$(readlink current)
# A "previous" of an interrupted upgrade stays, because it is the last version known to work. A final version gets
# none, because no unit would delete it.
if [ -z "$final" ] && [ ! -e previous ]; then point previous "$was"; fi
point current "$version"
