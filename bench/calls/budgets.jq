# The budgets for single calls: no worse than the last release, and a few fixed ones. The input is the JSON of run.sh.
# Budgets that compare with the release are checked only if the run includes it.

def at_most($name; $limit): {$name, value: ., $limit, kept: (. != null and . <= $limit)};

# A figure may exceed that of the release, or that of a client with a login, by a tenth, and by its noise.
def beside($release; figure; $name; $noise):
  figure as $own
  | ($release | figure) as $other
  | if $own > 0 and $other > 0 then $own / $other else null end
  | at_most("\($name) over that of \($release.server)"; 1.1 + $noise);

def budgets_beside($release):
  if .config.workload == "fill" then
    beside($release; .process.resident_after; "memory"; 0.1)
  elif .config.rate then # a server that is mostly idle varies more
    beside($release; .process.cpu_per_unit_us; "processor time"; 0.4), beside($release; .times[0].p50_us; "median"; 0.4)
  else
    beside($release; .process.cpu_per_unit_us; "processor time"; 0.2)
  end;

# A read in a cluster commits nothing. An idle member also writes a page now and then, so the budget is not 0. A commit takes over 12 KiB.
def own_budgets:
  select(.config.workload == "config-read" and .server != "rollcall") | .process.written_per_unit | at_most("bytes written for each"; 256);

# Small steps from release to release add up, so these budgets of a single server never move with a release. Each is what
# v1.5 has reached, with its noise. Two fifths of the memory are pages of the program, and a fifth is the judge of problems.
# A heartbeat over gRPC is a nearly empty call, so it stands for the speed of the machine.
def fixed_budgets($all):
  select(.server == "rollcall" and .config.protocol == "grpc")
  | if .config.workload == "fill" and .config.services * .config.instances == 100000 and .config.duration_ns >= 60e9 then
      .process.resident_after | if . > 0 then . / 1048576 else null end | at_most("MiB of memory"; 110)
    elif .config.workload == "register" and (.config.rate | not) and .rounds <= 3 then # later rounds pay for the outages that earlier ones leave
      .process.cpu_per_unit_us as $own
      | $all[]
      | select(.server == "rollcall" and .config.workload == "beat" and .config.protocol == "grpc" and (.config.rate | not))
      | .process.cpu_per_unit_us
      | if $own > 0 and . > 0 then $own / . else null end
      | at_most("processor time over that of a heartbeat"; 2.3)
    else
      empty
    end;

def title:
  "\(.server), \(.config.workload) over \(.config.protocol), "
  + if .config.rate then "\(.config.rate) a second" else "\(.config.connections) at a time" end;

def rounded: if . == null then "unknown" else . * 100 | round / 100 end;

.results as $all
| [
    $all[]
    | . as $own
    | def results_of($from; $to): $all[] | select(.config == $own.config and .server == ($own.server | sub($from; $to)));
      (select(.server | startswith("rollcall")) | own_budgets, fixed_budgets($all), budgets_beside(results_of("rollcall"; "release"))),
      (select(.server | startswith("anonymous")) | budgets_beside(results_of("anonymous"; "rollcall")))
    | .title = ($own | title)
  ]
| (.[] | "\(if .kept then "ok    " else "MISSED" end) \(.title): \(.name) \(.value | rounded), at most \(.limit | rounded)"),
  (select(all(.kept) | not) | "a budget was missed\n" | halt_error(1))
