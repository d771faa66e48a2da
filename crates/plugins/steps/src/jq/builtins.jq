# Built-ins that jaq does not have, or that it builds on a function that is not allowed.
def toboolean: if isboolean then . elif . == "true" then true elif . == "false" then false
  else error("cannot parse this as a boolean") end;
def in(xs): . as $x | xs | has($x);
def inside(xs): . as $x | xs | contains($x);
def IN(xs): . as $x | any(xs; . == $x);
def index($x): indices($x)[0];
def rindex($x): indices($x)[-1];
def paths: iterables | keys_unsorted[] as $key | [$key], [$key] + (.[$key] | paths);
def paths(f): paths as $path | select(getpath($path) | f) | $path;
def transpose: [range(map(length) | max // 0) as $i | map(.[$i])];
# That of jaq writes `null` for a missing field.
def join($separator): [.[] | if . then tostring elif . == null then "" else "false" end] | .[:-1][] += $separator | add // "";
def @json: tojson;
def @csv: map(if isstring then "\"\(split("\"") | join("\"\""))\"" elif . == null then "" else tojson end) | join(",");
