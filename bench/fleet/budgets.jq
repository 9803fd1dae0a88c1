# The budgets for 50,000 instances, as shares of the figures of the last release. The input is the output of scale.sh.
def budgets: {
  why_ip_ms: 1.25, dubbo_application_ms: 1.25, spring_application_ms: 1.25,
  applications_ms: 1.25, calls_ms: 1.25, clients_ms: 1.25,
  history_mib: 1.1, cpu_s: 1.1, rss_peak_mib: 1.1,
  # Delays are counted in steps of 4.4 %.
  hot_ms: 1.1, other_ms: 1.1
};

def median: sort | .[length / 2 | floor];

# Of median/p99/maximum, the median counts.
def figure($build; $name):
  [.[] | select(startswith("\($build) RESULT")) | capture(" \($name)=(?<value>[0-9.]+)").value | tonumber] | median;

[inputs] as $lines
| [
    budgets
    | to_entries[]
    | .key as $name
    | {$name, budget: .value, own: ($lines | figure("rollcall"; $name)), release: ($lines | figure("release"; $name))}
    | .kept = (.own / .release <= .budget)
  ]
| (.[] | "\(if .kept then "ok    " else "MISSED" end) \(.name): \(.own) of \(.release) is \(.own / .release * 100 | round) %, at most \(.budget * 100) %"),
  (select(all(.kept) | not) | "a budget was missed\n" | halt_error(1))
