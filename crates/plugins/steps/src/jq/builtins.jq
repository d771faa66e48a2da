# Built-ins that jaq does not have, or whose results differ from those of jq. These are not rewritten,
# so they must have no assignment.
def keys: keys_unsorted | _sort_by(.);
def toboolean: if isboolean then . elif . == "true" then true elif . == "false" then false
  else error("cannot parse this as a boolean") end;
def _number: if isnumber then . else error("a bound or a count must be a number") end;
def _count: if _number < 0 then error("a count must not be negative") end;
def range($from; $to; $by): if $by == 0 then empty else _range($from | _number; $to | _number; $by | _number) end;
def range($from; $to): _range($from | _number; $to | _number; 1);
def range($to): _range(0; $to | _number; 1);
def limit($count; f): _limit($count | _count; f);
def skip($count; f): _skip($count | _count; f);
def nth($index): .[$index];
def nth($index; f): first(skip($index; f));
def implode: try (map(_count) | _implode) catch error("only an array of code points can become a string");
def in(xs): . as $x | xs | has($x);
def inside(xs): . as $x | xs | contains($x);
def IN(xs): . as $x | any(xs; . == $x);
def IN(source; xs): any(source | IN(xs); .);
def index($x): indices($x)[0];
def rindex($x): indices($x)[-1];
def _comparable(f): if isarray | not then error("only the items of an array can be ordered") end
  | map(select([f] | all(. != null and (isnan or isinfinite | not))))
  | if map([f | type]) | unique | length > 1
    then error("cannot order values of different types; `tonumber` reads a number in a string") end;
def sort_by(f): _comparable(f) as $_ | _sort_by(f);
def sort: sort_by(.);
def min_by(f): reduce (_comparable(f) | min_by_or_empty(f)) as $x (null; $x);
def max_by(f): reduce (_comparable(f) | max_by_or_empty(f)) as $x (null; $x);
def min: min_by(.);
def max: max_by(.);
def reverse: [.[length - 1 - range(length)]];
def transpose: [range(map(length) | max // 0) as $i | map(.[$i])];
def flatten($depth):
  def items($depth): .[] | if isarray and $depth != 0 then items($depth - 1) end;
  if $depth < 0 then error("the depth must not be negative") else [items($depth)] end;
def flatten: flatten(128);
def combinations: if length == 0 then [] else .[0][] as $x | [$x] + (.[1:] | combinations) end;
def combinations($n): . as $xs | [range($n) | $xs] | combinations;

def getpath($path):
  if $path | isarray and length <= 128 then reduce $path[] as $key (.; .[$key])
  else error("a path is an array of at most 128 keys") end;
def paths: iterables | keys_unsorted[] as $key | [$key], [$key] + (.[$key] | paths);
def paths(f): paths as $path | select(getpath($path) | f) | $path;
def del(f): delpaths([path(f)]);
def pick(f): . as $top | reduce path(f) as $path (null; setpath($path; $top | getpath($path)));
def map_values(f): _modify(.[]; f);
def from_entries: map({(.key // .Key // .name // .Name): (if has("value") then .value else .Value end)}) | add + {};
def with_entries(f): to_entries | map(f) | from_entries;
def INDEX(rows; key): reduce rows as $row ({}; reduce ($row | key | tostring) as $key (.; setpath([$key]; $row)));
def INDEX(key): INDEX(.[]; key);

def join($separator):
  def text: if isstring then . elif . == null then "" elif isarray or isobject then error("cannot join an array or an object") else tojson end;
  [.[] | $separator, text][1:] | add // "";
def test(pattern; flags): matches(pattern; flags) | length > 0;
def test(pattern): test(pattern; "");
def scan(pattern; flags): matches(pattern; "g" + flags)[] | if .[1] then [.[1:][].string] else .[0].string end;
def scan(pattern): scan(pattern; "");
def sub(pattern; f; flags): [split_matches(pattern; flags)[] | if isobject then "" + _one(f) end] | add;
def sub(pattern; f): sub(pattern; f; "");
def gsub(pattern; f; flags): sub(pattern; f; "g" + flags);
def gsub(pattern; f): sub(pattern; f; "g");

def _row(text): if isarray then map(if isstring then text end) else error("a row is an array") end;
def _replace($old; $new): split($old) | join($new);
def @json: tojson;
def @csv: _row("\"" + _replace("\""; "\"\"") + "\"") | join(",");
def @tsv: _row(_replace("\\"; "\\\\") | _replace("\t"; "\\t") | _replace("\n"; "\\n") | _replace("\r"; "\\r")) | join("\t");

def gmtime: localtime("UTC");
def mktime: mktime("UTC");
def strftime($format): strflocaltime($format; "UTC");
def todateiso8601: strftime("%Y-%m-%dT%H:%M:%SZ");
def todate: todateiso8601;
