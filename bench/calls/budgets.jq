# The budgets for reads of a configuration on three members. The input is the JSON of run.sh.
# Budgets that compare with r-nacos are checked only if the run includes it.

def per_second: .done / .seconds;
def at_most($name; $limit): {$name, value: ., limit: "at most \($limit)", kept: (. <= $limit)};
def at_least($name; $limit): {$name, value: ., limit: "at least \($limit)", kept: (. >= $limit)};

# An idle member also writes a page now and then, so the budget for bytes is not 0. A commit takes over 12 KiB.
def own_budgets: .process.written_per_unit | at_most("bytes written for each"; 256);

def budgets_beside($other):
  if .config.rate then
    (.times[0].p50_us / $other.times[0].p50_us | at_most("median over that of r-nacos"; 1.5)),
    (.process.cpu_per_unit_us / $other.process.cpu_per_unit_us | at_most("processor time over that of r-nacos"; 1.5))
  else
    per_second / ($other | per_second) | at_least("reads a second over those of r-nacos"; 1.5)
  end;

def title: "\(.server), \(if .config.rate then "\(.config.rate) reads a second" else "\(.config.connections) reads at a time" end)";

[.results[] | select(.config.workload == "config-read")] as $reads
| [
    $reads[]
    | select(.server | startswith("rollcall"))
    | . as $own
    | own_budgets, budgets_beside($reads[] | select(.config == $own.config and .server == ($own.server | sub("rollcall"; "r-nacos"))))
    | .title = ($own | title)
  ]
| (.[] | "\(if .kept then "ok    " else "MISSED" end) \(.title): \(.name) \(.value * 100 | round / 100), \(.limit)"),
  (select(all(.kept) | not) | "a budget was missed\n" | halt_error(1))
