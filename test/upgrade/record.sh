#!/usr/bin/env bash
# record.sh BINARY ARCHIVE lets a released program write the data that accounts_test.go and sites_test.go open.
# The data begins with the backup in released-2-accounts.zip, so the checks of that archive apply too.
# It needs Linux, age-keygen, curl, python3, unzip and zip, and listens on 127.13.1.1 to 127.13.1.9.
set -euo pipefail
binary=$(realpath "$1")
archive=$(realpath "$2")
earlier=$(realpath "$(dirname "$0")/testdata/released-2-accounts.zip")
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"

unzip -qj "$earlier" standalone/backup standalone/credentials.json
printf %s 'the first administrator' > password
printf %s 'the secret of the released cluster' > secret
echo 'notify: {targets: [{name: team, format: webhook, url: "http://127.13.1.9:9000/"}]}' > notify.yaml
export ROLLCALL_USER=nacos ROLLCALL_PASSWORD_FILE=$work/password
declare -A pids

# eventually repeats a command until it succeeds, for up to a minute.
eventually() {
  for _ in $(seq 300); do
    "$@" > /dev/null 2>&1 && return
    sleep 0.2
  done
  echo "this keeps failing: $*" >&2
  return 1
}

# serve NUMBER DIRECTORY FLAG... starts a server.
serve() {
  env -u ROLLCALL_USER -u ROLLCALL_PASSWORD_FILE "$binary" serve --listen "127.13.1.$1:8848" --data-dir "$2" --auth=on \
    --admin-password-file password --login-token-ttl 8760h --health-probe-deny 0.0.0.0/0,::/0 "${@:3}" >> "$1.log" 2>&1 &
  pids[$1]=$!
  eventually at "$1" ready || { cat "$1.log"; return 1; }
}

at() { ROLLCALL_SERVER=127.13.1.$1:8848 "$binary" "${@:2}"; }
publish() { echo "$3" | at "$1" config publish "$2"; }
stop() { kill "-$1" "${pids[$2]}"; wait "${pids[$2]}" 2> /dev/null || true; }
stop_clients() { for client in client dubbo tri; do stop KILL "$client"; done; }
has_entry() { at "$1" why stock 127.13.9.14:20880 --json | grep -w "$2"; }

# notify NUMBER publishes told.yaml, which the webhook gets, and untold.yaml while the webhook is down.
notify() {
  python3 -u -c '
import http.server
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        print(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(("127.13.1.9", 9000), Hook).serve_forever()' > messages 2> /dev/null &
  pids[hook]=$!
  eventually at "$1" notify test
  publish "$1" told.yaml 'told: true'
  eventually grep told.yaml messages
  sleep 3 # the server stores the progress of the target
  stop TERM hook
  publish "$1" untold.yaml 'told: false'
}

silence() { at "$1" problems silence --namespace staging --daily 22:00-06:00 --zone Asia/Shanghai -m 'stopped at night'; }

# operate NUMBER does what operators and clients do. The gRPC clients run until "stop_clients".
operate() {
  at "$1" problems silence --host 127.13.9.99 --for 1h -m 'ended early' --json > silence.json
  at "$1" problems unsilence "$(python3 -c 'import json; print(json.load(open("silence.json"))["id"])')"
  for host in 21 22; do at "$1" register --persistent ledger "127.13.9.$host:5432"; done
  at "$1" drain --wait 0s 127.13.9.21
  at "$1" weight ledger 127.13.9.22:5432 3
  at "$1" register --persistent ledger 127.13.9.23:5432
  at "$1" drain --keep --yes --wait 0s -m 'new disk' 127.13.9.23
  at "$1" drain --keep --yes --wait 0s -m laptops 127.13.8.0/24
  at "$1" must-run ledger
  ROLLCALL_SERVER=127.13.1.$1:8848 "$binary" register --beat --via grpc mail 127.13.9.13:7001 > /dev/null 2>&1 &
  pids[client]=$!
  eventually at "$1" weight mail 127.13.9.13:7001 7
  for protocol in dubbo tri; do
    ROLLCALL_SERVER=127.13.1.$1:8848 "$binary" register --beat --via grpc --metadata "protocol=$protocol" stock 127.13.9.14:20880 > /dev/null 2>&1 &
    pids[$protocol]=$!
    eventually has_entry "$1" "$protocol"
  done
  publish "$1" leaked.yaml 'password: leaked'
  publish "$1" leaked.yaml 'password: changed'
  at "$1" config erase --yes leaked.yaml 1
  publish "$1" sealed.yaml 'password: hunter2'
  at "$1" config seal sealed.yaml password
  mkdir -p git/DEFAULT_GROUP
  echo 'pool: 1' > git/DEFAULT_GROUP/applied.yaml
  at "$1" config apply --source shop git
  publish "$1" applied.yaml 'pool: 2' # a hotfix
  for host in 10 11 12; do at "$1" register --metadata preserved.heart.beat.timeout=600000 --metadata preserved.ip.delete.timeout=600000 carts "127.13.9.$host:9000"; done
  at "$1" disable carts 127.13.9.10:9000
  at "$1" deregister carts 127.13.9.11:9000
  at "$1" label carts 127.13.9.12:9000 canary=yes
}

# log_out NUMBER FOLDER writes the tokens of two sessions of the console, and ends the second session.
log_out() {
  local base=http://127.13.1.$1:8848
  local browser=(curl -fsS -o /dev/null -H "Origin: $base" -H 'Sec-Fetch-Site: same-origin')
  for session in open ended; do
    "${browser[@]}" -c cookies -d cookie=true -d username=nacos --data-urlencode password@password "$base/rollcall/v1/login"
    awk '$6 == "rollcall-8848" {printf "%s", $7}' cookies > "$2/session-$session"
  done
  "${browser[@]}" -b cookies -X POST "$base/rollcall/v1/logout"
}

# outage NUMBER lets an application fail, and waits until the history has the problem.
outage() {
  at "$1" register coupons 127.13.9.15:9000
  at "$1" must-run coupons
  at "$1" deregister coupons 127.13.9.15:9000
  eventually has_problem "$1" coupons
}
has_problem() { at "$1" history --kind problem --json | grep -w "$2"; }

mkdir -p out/{primary,follower,cluster,scheduled/backups}
west=(--site west --follow http://127.13.1.1:8848 --site-token-file out/follower/token --follow-except own.yaml)

serve 1 out/primary/killed --site east --config notify.yaml --restore backup --history-segment 8KiB
silence 1
at 1 restore --yes backup # writes a snapshot with the silence and the settings in force
at 1 tokens add --allow 'r follow' sites > out/follower/token
serve 2 out/follower/killed "${west[@]}"
publish 1 own.yaml 'site: east'
publish 2 own.yaml 'site: west'
notify 1
eventually at 2 config get untold.yaml
outage 1
log_out 1 out/primary
operate 1
at 1 backup out/primary/backup
at 2 backup out/follower/backup
stop KILL 2
sleep 1 # the server writes its history
stop KILL 1
stop_clients
cp -r out/primary/killed out/primary/stopped
serve 1 out/primary/stopped --site east --config notify.yaml
stop TERM 1

# An encrypted backup cannot be compressed, so a server with little data writes it.
has_backups() { [ "$(find out/scheduled/backups -name '*.json' | wc -l)" -ge "$1" ]; }
age-keygen -o out/scheduled/backup.key 2> /dev/null
serve 6 out/scheduled/stopped --backup-to "$work/out/scheduled/backups" --backup-interval 5s --backup-recipient "$(age-keygen -y out/scheduled/backup.key)"
eventually has_backups 1
publish 6 told.yaml 'told: true'
eventually has_backups 2
stop TERM 6

member() { serve "$1" "$2" --site east --config notify.yaml --cluster-listen "127.13.1.$1:7848" --cluster-secret-file secret "${@:3}"; }
member 3 third --restore backup
member 4 out/cluster/killed --join 127.13.1.3:7848
member 5 out/cluster/stopped --join 127.13.1.3:7848
silence 3
notify 3
log_out 3 out/cluster
operate 3
at 4 backup out/cluster/backup
stop TERM 5
stop KILL 4
stop KILL 3
stop_clients

cd out
for folder in primary follower cluster; do cp ../credentials.json "$folder"; done
rm -rf ./*/*/{lock,before-restore-*} cluster/*/{history,pushes} "$archive"
zip -qr9DX "$archive" .
