#!/usr/bin/env bash
# Usage: publish.sh VERSION
# Builds a release, and uploads it to the releases and the registry of a GitHub repository. It needs gh, skopeo and
# helm, and the variables below. After a failure, it can run again.
set -euo pipefail
cd "$(dirname "$0")/.."

version=${1:?name the tag, such as v1.2.3}
export GH_REPO=${GITHUB_REPOSITORY:?name the repository, as OWNER/NAME}
user=${GITHUB_ACTOR:?name the user of the token}
token=${GH_TOKEN:?give a token that may write contents and packages}
registry=${REGISTRY:-ghcr.io}
image=$registry/${GH_REPO,,} # registries accept only lower case
number=${version#v}

if [[ $version != *-* ]] && ! grep -qE "^## $version( |\$)" CHANGELOG.md; then
  echo "CHANGELOG.md has no section for $version: follow \"Make a release\" in CONTRIBUTING.md" >&2
  exit 1
fi

make release VERSION="$version" IMAGE_REPOSITORY="$image"

# Both programs keep the login in this file.
logins=$(mktemp -d)
trap 'rm -rf "$logins"' EXIT
export REGISTRY_AUTH_FILE=$logins/auth.json HELM_REGISTRY_CONFIG=$logins/auth.json
skopeo login --username "$user" --password-stdin "$registry" <<<"$token"
skopeo copy --all --retry-times 3 "oci-archive:dist/rollcall_${number}_image.tar" "docker://$image:$version"
helm push "dist/rollcall-$number.tgz" "oci://$image/charts"

# The release stays a draft until it has all files.
if ! gh release view "$version" >/dev/null 2>&1; then
  options=(--draft --verify-tag --title "Rollcall $version" --notes-file dist/RELEASE-NOTES.md)
  [[ $version != *-* ]] || options+=(--prerelease)
  gh release create "$version" "${options[@]}"
fi
gh release upload --clobber "$version" dist/*
gh release edit "$version" --draft=false
