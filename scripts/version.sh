#!/usr/bin/env bash
# Makes and commits the edits of a release. It neither tags nor pushes. See "Make a release" in CONTRIBUTING.md.
set -euo pipefail

usage() {
  cat >&2 <<'TEXT'
Usage: version.sh [-C TREE] COMMAND

  release VERSION        check and note the released names, and give the source this version, such as v1.2.3
  record TAG SUMMARY     add that release to the changelog's table. A commit serves in place of a tag.
                         A release from another branch is merged first
  begin VERSION          give the source this version with -devel, before the first change of the product after a release

TREE is a checkout of Rollcall. The default is the one that has this script.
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
  ! is_before "$1" "$current" || fail "this tree is already at $current; make $1 on a branch of its earlier release"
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

# name_latest VERSION names a release in both READMEs, unless they name a newer one.
name_latest() {
  local pattern='\]\(CHANGELOG\.md\)[^v]{1,20}\Kv\d+\.\d+\.\d+' latest
  for readme in README.md README.zh-CN.md; do
    latest=$(perl -ne "print \$& if /$pattern/" $readme)
    is_version "$latest" || fail "$readme must name the latest release once, after its link to CHANGELOG.md"
    is_before "$1" "$latest" || perl -pi -e "s/$pattern/$1/" $readme
  done
}

is_latest() { grep -qwF "is $1" README.md; }

# insert_by_version PREFIX VERSION TEXT adds a text to the changelog, above the first line that has the prefix
# and a version that is not higher. So a release comes above its candidates.
insert_by_version() {
  PREFIX=$1 VERSION=$2 TEXT=$3 perl -pi -e '
    sub key { pack "N3", $_[0] =~ /\d+/g }
    print $ENV{TEXT} if /^$ENV{PREFIX}(v\d+\.\d+\.\d+)/ && key("$1") le key($ENV{VERSION}) && !$done++;
    END { $? = !$done }' CHANGELOG.md || fail "CHANGELOG.md has no release before $2"
}

test_names() {
  go test -count=1 -vet=off -tags "$tags,integration" ./test/released -run '^TestReleasedNames' "$@" &&
    go test -count=1 -vet=off -tags "$tags" ./server -run '^TestReleased' "$@"
}

test_anchors() { go test -count=1 -vet=off -tags "$tags" ./internal/frontend/manual -run '^TestReleased' "$@"; }

# note_names VERSION writes down what later versions must keep.
note_names() {
  local tags=cheaphash,grpcnotrace format
  # An update also accepts what was removed, so the check comes first.
  { test_names && test_anchors; } || fail "a released name has gone, or its test cannot run; see above"
  test_names -update
  [[ $1 == v1.0.* ]] || test_anchors -update # the test of v1.0 lacks that flag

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
  note_names "$1"
  commit "release: $1" "The source states its version, because a build may see no tags."
}

# merge COMMIT VERSION makes a release part of this branch's history, and takes only its section of the changelog.
merge() {
  echo "The merge takes no code. These commits of $2 differ from all commits here; check that no fix among them is missing:"
  git --no-pager log --oneline --cherry-pick --right-only --no-merges "HEAD...$1"
  git merge --quiet --strategy ours --no-ff --no-commit "$1"
  insert_by_version '## ' "$2" "## $2"$'\n'"$(git show "$1:CHANGELOG.md" | section "$2")"$'\n\n'
  name_latest "$2"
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

  if ! git merge-base --is-ancestor "$hash" HEAD; then
    is_before "$version" "$current" ||
      fail "this tree is at $current, so it must have the code of $version; merge $1 with git, or begin a version after $version"
    merge "$hash" "$version"
  elif is_latest "$version"; then
    echo "$hash" >test/released/commit
  fi
  insert_by_version '\| \[?' "$version" \
    "| [$version](#${version//./}) | $(git log -1 --format=%cs "$hash") | \`${hash:0:8}\` | $(format_of "$hash") | $2 |"$'\n'
  if is_latest "$version"; then
    perl -pi -e "s/git checkout \\K[0-9a-f]{8}(.*VERSION=)v[\\d.]+/${hash:0:8}\${1}$version/" docs/install.md docs/zh-CN/install.md
  fi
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

tree=$(dirname "$0")/..
if [ "${1:-}" = -C ] && [ $# -ge 2 ]; then
  tree=$2
  shift 2
fi
case "${1:-} $#" in
  'release 2' | 'record 3' | 'begin 2') ;;
  *) usage ;;
esac
[ -f "$tree/$constant" ] || fail "$tree is not the root of a checkout of Rollcall"
cd "$tree"
changes=$(git status --porcelain --untracked-files=normal)
[ -z "$changes" ] || fail "$PWD has uncommitted changes; commit or remove them:"$'\n'"$changes"
current=$(version_of HEAD)
current=${current%-devel}
is_version "$current" || fail "$constant lacks the constant \"source\"; begin with v1.0.1 or later"

trap undo EXIT
"$@"
trap - EXIT
