# The budgets for 50,000 instances: no worse than the last release. The input is the output of scale.sh.
# A figure may exceed that of the release by a tenth, and by its noise: a share, and an amount in its own unit.
def question: {share: 0.4, amount: 30};
def delay: {share: 0.1, amount: 0}; # counted in steps of 4.4 %
def noise: {
  why_ip_ms: question, dubbo_application_ms: question, spring_application_ms: question,
  applications_ms: question, calls_ms: question, clients_ms: question,
  history_mib: {share: 0, amount: 1}, cpu_s: {share: 0.1, amount: 0}, rss_peak_mib: {share: 0.1, amount: 0},
  wire_mb: {share: 0.05, amount: 0}, hot_ms: delay, other_ms: delay
};

def median: sort | .[length / 2 | floor];

# Of median/p99/maximum, the median counts.
def figure($build; $name):
  [.[] | select(startswith("\($build) RESULT")) | capture(" \($name)=(?<value>[0-9.]+)").value | tonumber]
  | median // error("\($build) has no figure \($name)");

[inputs] as $lines
| [
    noise
    | to_entries[]
    | .key as $name
    | .value as $noise
    | {$name, own: ($lines | figure("rollcall"; $name)), release: ($lines | figure("release"; $name))}
    | .limit = .release * (1.1 + $noise.share) + $noise.amount
    | .kept = (.own <= .limit)
  ]
| (.[] | "\(if .kept then "ok    " else "MISSED" end) \(.name): \(.own), the release \(.release), at most \(.limit * 10 | round / 10)"),
  (select(all(.kept) | not) | "a budget was missed\n" | halt_error(1))
