#!/usr/bin/env bash
# Makes and commits the edits of a release. It neither tags nor pushes. See "Make a release" in CONTRIBUTING.md.
set -euo pipefail

usage() {
  cat >&2 <<'TEXT'
Usage: version.sh COMMAND

  release VERSION        note the data format, and give the source this version, such as v1.2.3
  record TAG SUMMARY     add that release to the changelog's table. A commit serves in place of a tag
  begin VERSION          give the source this version with -devel, before the first change of the product after a release
TEXT
  exit 2
}

fail() {
  echo "version.sh: $*" >&2
  exit 1
}

constant=client/internal/version/version.go
# These files have the version in names of packages, images and charts.
versioned=("$constant" deploy docs examples ':!docs/decisions')

version_of() { git show "$1:$constant" | sed -n 's/^const source = "\(.*\)"$/\1/p'; }
format_of() { git show "$1:test/released/testdata/format.txt" | sed -n 's/^format //p'; }
is_version() { [[ $1 =~ ^v(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)$ ]]; }
is_before() { [ "$1" != "$2" ] && printf '%s\n' "$1" "$2" | sort -CV; }

# section HEADING prints the text below that heading of a changelog, which it reads from standard input.
section() { awk -v heading="## $1" '/^## / {inside = $0 == heading; next} inside'; }

require_new() {
  is_version "$1" || fail "\"$1\" is not a version such as v1.2.3"
  ! grep -qxF "## $1" CHANGELOG.md || fail "CHANGELOG.md already has $1; choose a higher version"
  ! is_before "$1" "$current" || fail "this tree is already at $current; choose a higher version than $1"
}

# set_version VERSION changes the version in names and commands. Sentences such as "before v1.1.0" keep theirs.
set_version() {
  git grep -lzIF "${current#v}" -- "${versioned[@]}" | OLD=${current#v} NEW=${1#v} xargs -0 perl -pi -e '
    my $old = qr/\Q$ENV{OLD}\E(?:[-~]devel)?(?!\d|-rc)/;
    my $package = $ENV{NEW} =~ tr/-/~/r;
    s/rollcall[-_]\K$old(?=-1[_.])/$package/g;
    s/(?:rollcall[-_]|rollcall:v|release VERSION=v|^version: |^appVersion: v|^const source = "v)\K$old/$ENV{NEW}/g'
  ! git grep -nE "${current#v}[-~]devel" -- "${versioned[@]}" >&2 || fail "the lines above keep the old version; add their form to set_version"
  grep -qxF "appVersion: $1" deploy/helm/rollcall/Chart.yaml || fail "the chart and $constant have different versions; make them equal first"
}

# name_latest VERSION names a release in both READMEs.
name_latest() {
  local pattern='\]\(CHANGELOG\.md\)[^v]{1,20}\Kv\d+\.\d+\.\d+'
  for readme in README.md README.zh-CN.md; do
    is_version "$(perl -ne "print \$& if /$pattern/" $readme)" || fail "$readme must name the latest release once, after its link to CHANGELOG.md"
    perl -pi -e "s/$pattern/$1/" $readme
  done
}

# update_samples VERSION changes the version in the manual's sample outputs: those of the members, and of a client of the Go SDK.
update_samples() {
  git ls-files -z 'docs/*.md' ':!docs/decisions' | xargs -0 perl -pi -e "s/(?:\\ds ago +|Rollcall-Go-Client:)\\Kv\\d+\\.\\d+\\.\\d+/$1/"
}

# note_format VERSION writes down the data format, which later versions must read.
note_format() {
  local tags=cheaphash,grpcnotrace format
  # An update accepts any change, so the check comes first.
  go test -count=1 -vet=off -tags "$tags" ./server -run '^TestReleasedFormat$' || fail "the data format has changed without a new number, or its test cannot run; see above"
  go test -count=1 -vet=off -tags "$tags" ./server -run '^TestReleasedFormat$' -update

  format=$(sed -n 's/^format //p' test/released/testdata/format.txt)
  [ "$format" != "$(format_of HEAD)" ] || return 0
  [[ $1 == *.0 ]] || fail "$1 would change the data format to $format; only a minor release may do that"
  go test -count=1 -vet=off -tags "$tags,integration" ./test/upgrade -run '^TestEveryFormatOpens$' -update
  echo "Format $format is new: also let the released program write its data, with test/upgrade/record.sh."
}

commit() {
  git add --all
  git commit --quiet -m "$1" -m "$2"
  git --no-pager log -1 --oneline
}

release() {
  require_new "$1"
  [ -n "$(section Unreleased <CHANGELOG.md)" ] || fail "the section Unreleased of CHANGELOG.md is empty; list the changes there"
  perl -pi -e "s/^## Unreleased\$/$&\n\n## $1/" CHANGELOG.md
  name_latest "$1"
  set_version "$1"
  update_samples "$1"
  note_format "$1"
  commit "release: $1" "The source states its version, because a build may see no tags."
}

record() {
  local hash version tagged
  hash=$(git rev-parse --verify --quiet --end-of-options "$1^{commit}") || fail "there is no commit \"$1\""
  version=$(version_of "$hash")
  is_version "$version" || fail "$1 has the version \"$version\", so it is no release; run \"version.sh release\" first"
  [[ -n $2 && $2 != *[$'|\n']* ]] || fail "the summary must be one line without |, because it goes into a table"
  ! grep -qF "| [$version]" CHANGELOG.md || fail "the table of CHANGELOG.md already has $version"
  tagged=$(git rev-parse --verify --quiet "refs/tags/$version^{commit}") || tagged=$hash
  [ "$tagged" = "$hash" ] || fail "$1 is not the commit with the tag $version; run \"version.sh record $version SUMMARY\""
  git merge-base --is-ancestor "$hash" HEAD || fail "this branch lacks the commit of $version; merge $1 first"

  echo "$hash" >test/released/commit
  ROW="| [$version](#${version//./}) | $(git log -1 --format=%cs "$hash") | \`${hash:0:8}\` | $(format_of "$hash") | $2 |" \
    perl -pi -e '$_ .= "$ENV{ROW}\n" if /^\|-/ && !$done++' CHANGELOG.md
  perl -pi -e "s/git checkout \\K[0-9a-f]{8}(.*VERSION=)v[\\d.]+/${hash:0:8}\${1}$version/" docs/install.md docs/zh-CN/install.md
  commit "release: record $version" "A commit cannot contain its own hash, so the table of releases gets it afterwards."
}

begin() {
  require_new "$1"
  [ "$1" != "$current" ] || fail "this tree is already at $1"
  set_version "$1-devel"
  commit "release: begin $1" "The product is about to differ from the last release, so a build reports the next version."
}

# undo restores the tree after a failure. It was clean, so all changes are this script's.
undo() {
  git reset --quiet --hard
  git clean --quiet --force -d test/upgrade/testdata
}

case "${1:-} $#" in
  'release 2' | 'record 3' | 'begin 2') ;;
  *) usage ;;
esac
cd "$(dirname "$0")/.."
changes=$(git status --porcelain --untracked-files=normal)
[ -z "$changes" ] || fail "$PWD has uncommitted changes; commit or remove them:"$'\n'"$changes"
current=$(version_of HEAD)
current=${current%-devel}

trap undo EXIT
"$@"
trap - EXIT
