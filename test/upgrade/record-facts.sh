#!/usr/bin/env bash
# record-facts.sh BINARY ARCHIVE lets v1.4.0 write the facts that format 8 keeps in messages, attributes and revocations.
# facts_test.go opens the archive. The script needs Linux, curl and zip, and listens on 127.13.2.1.
set -euo pipefail
binary=$(realpath "$1")
archive=$(realpath "$2")
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
mkdir out
printf %s 'the first administrator' > password
export ROLLCALL_SERVER=127.13.2.1:8848 ROLLCALL_USER=nacos ROLLCALL_PASSWORD_FILE=$work/password

# eventually repeats a command until it succeeds, for up to a minute.
eventually() {
  for _ in $(seq 300); do
    "$@" > /dev/null 2>&1 && return
    sleep 0.2
  done
  echo "this keeps failing: $*" >&2
  return 1
}

# serve DIRECTORY FLAG... starts the server.
serve() {
  env -u ROLLCALL_SERVER -u ROLLCALL_USER -u ROLLCALL_PASSWORD_FILE "$binary" serve --listen 127.13.2.1:8848 --data-dir "$1" --auth=on \
    --admin-password-file password "${@:2}" >> log 2>&1 &
  server=$!
  eventually "$binary" ready
}

# post PATH CURL_ARGUMENT... sends a request as the administrator.
post() { curl -fsS -o /dev/null "http://$ROLLCALL_SERVER$1username=nacos&password=the+first+administrator" "${@:2}"; }

serve out/killed
for name in promoted stopped unfinished named; do echo old | "$binary" config publish "$name"; done
for name in promoted stopped unfinished; do
  "$binary" config watch --listen --fail-on deadly --ip 10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4 "$name" > /dev/null 2>&1 &
done
echo new > new
eventually "$binary" config rollout --min-listeners 4 --steps 25%,50% --hold 1s -m 'larger pool' promoted new
eventually post '/rollcall/v1/config/rollout?dataId=stopped&steps=50&hold=1m&minListeners=4&' -H 'Content-Type: text/plain' -d deadly
eventually post '/rollcall/v1/config/rollout?dataId=unfinished&steps=25,75&hold=1h&minListeners=4&message=slowly&' -H 'Content-Type: text/plain' -d new
stopped() { "$binary" config history --wide stopped | grep -q 'rollout stopped'; }
eventually stopped

post '/nacos/v3/admin/cs/config/gray?' -d dataId=named -d groupName=DEFAULT_GROUP -d grayName=canary -d grayRuleExp=zone=a -d content=new
post '/nacos/v3/admin/ai/mcp?' -d mcpName=greeter \
  --data-urlencode 'serverSpecification={"name":"greeter","protocol":"stdio","versionDetail":{"version":"1.0"}}' \
  --data-urlencode 'toolSpecification={"tools":[{"name":"bye"},{"name":"drop"}],"toolsMeta":{"drop":{"enabled":false}}}'
"$binary" mcp tool greeter bye off

"$binary" namespaces add retired
"$binary" tokens add --allow 'r retired:*:*' ci > /dev/null
"$binary" namespaces delete retired

"$binary" backup out/backup
kill -KILL "$server"
wait "$server" 2> /dev/null || true
serve out/snapshot --restore out/backup
kill "$server"
wait "$server"

cd out
rm -rf ./*/{lock,history,pushes,audit,problem-history} "$archive"
zip -qr9DX "$archive" .
