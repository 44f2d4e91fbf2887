// The operators and functions that a template translates. The first rule whose parameters accept the
// arguments applies, so the preferred types come first.
//
// Types:  b bool   i int4   l int8   n numeric   f float8   r float4   s text   y bytea   u uuid   j json   J
// jsonb
//         d date   m time   t timestamp   z timestamptz   v interval   S text[]
//         a any array   e its element   x any type
// A result may also be 1, the type of the first argument; E, its element; A, its array; N, a numeric for
// which the template gives the text; or F, a numeric for which it gives a double.
//
// In a template, $_ is the name of the function, $0 the session's zone and $t the transaction's time. $1 is
// an argument, #1 its text, %1 its JSON, ^1 its JSON as a key, and ~1 its form for a host function, with its
// type and the session's zone. @name(…) calls a host function, name{…} is an aggregate with the call's
// modifiers, and !(state message) raises an error.
#include "sql/postgres/functions.h"

namespace strom::sql::postgres {

namespace {

constexpr Rule kRules[] = {
    // Dates and times.
    {"+", "zv", 'z', "($1 + $2)"},
    {"+", "tv", 't', "($1 + $2)"},
    {"+", "dv", 't', "($1 + $2)"},
    {"+", "mv", 'm', "($1 + $2)"},
    {"+", "vv", 'v', "($1 + $2)"},
    {"+", "di", 'd', "($1 + $2)"},
    {"+", "dm", 't', "($1 + $2)"},
    {"-", "dd", 'i', "CAST($1 - $2 AS INTEGER)"},
    {"-", "tt", 'v', "($1 - $2)"},
    {"-", "zz", 'v', "(timezone('UTC', $1) - timezone('UTC', $2))"},
    {"-", "mm", 'v', "to_microseconds(epoch_us($1) - epoch_us($2))"},
    {"-", "vv", 'v', "($1 - $2)"},
    {"-", "tv", 't', "($1 - $2)"},
    {"-", "zv", 'z', "($1 - $2)"},
    {"-", "mv", 'm', "($1 - $2)"},
    {"-", "di", 'd', "($1 - $2)"},
    {"-", "v", 'v', "(- $1)"},
    {"*", "vf", 'v', "($1 * $2)"},
    {"/", "vf", 'v', "($1 / $2)"},
    {"now transaction_timestamp current_timestamp", "", 'z', "$t"},
    {"statement_timestamp clock_timestamp", "", 'z', "now()"},
    {"localtimestamp", "", 't', "CAST($t AS TIMESTAMP)"},
    {"localtime", "", 'm', "CAST(CAST($t AS TIMESTAMP) AS TIME)"},
    {"current_date", "", 'd', "CAST($t AS DATE)"},
    {"age", "tt", 'v', "age($1, $2)"},
    {"age", "zz", 'v', "age(CAST($1 AS TIMESTAMP), CAST($2 AS TIMESTAMP))"},
    {"age", "z", 'v', "age(date_trunc('day', CAST($t AS TIMESTAMP)), CAST($1 AS TIMESTAMP))"},
    {"date_bin", "vtt", 't',
     "($2 - to_microseconds(((epoch_us($2) - epoch_us($3)) % epoch_us($1) + epoch_us($1)) % epoch_us($1)))"},
    {"date_bin", "vzz", 'z',
     "make_timestamptz(epoch_us($2) - ((epoch_us($2) - epoch_us($3)) % epoch_us($1) + epoch_us($1)) % "
     "epoch_us($1))"},
    {"isfinite", "v", 'b', "($1 = $1)"},
    {"isfinite", "x", 'b', "isfinite($1)"},
    {"justify_days", "v", 'v', "CAST(@justify(~1, 'days') AS INTERVAL)"},
    {"justify_hours", "v", 'v', "CAST(@justify(~1, 'hours') AS INTERVAL)"},
    {"justify_interval", "v", 'v', "CAST(@justify(~1, 'both') AS INTERVAL)"},
    {"make_date", "iii", 'd',
     "CASE WHEN $1 = 0 THEN !(22008 there is no year 0) ELSE make_date($1 + CAST($1 < 0 AS INTEGER), $2, $3) "
     "END"},
    {"make_time", "iif", 'm', "make_time($1, $2, $3)"},
    {"make_timestamp", "iiiiif", 't',
     "CASE WHEN $1 = 0 THEN !(22008 there is no year 0) ELSE make_timestamp($1 + CAST($1 < 0 AS INTEGER), "
     "$2, $3, $4, $5, $6) END"},
    {"make_interval", "iiiiiif", 'v',
     "(to_months($1 * 12 + $2) + to_days($3 * 7 + $4) + to_hours($5) + to_minutes($6) + "
     "to_microseconds(CAST($7 * 1000000 AS BIGINT)))"},
    {"to_timestamp", "f", 'z', "to_timestamp($1)"},
    {"to_timestamp", "ss", 'z', "CAST(@to_timestamp($0, $1, $2) AS TIMESTAMPTZ)"},
    {"to_date", "ss", 'd', "CAST(@to_date($1, $2) AS DATE)"},
    {"to_number", "ss", 'N', "@to_number($1, $2)"},
    {"to_char", "ds", 's',
     "@to_char('1184', $0, CAST(timezone('UTC', CAST($1 AS TIMESTAMPTZ)) AS VARCHAR), $2)"},
    {"to_char", "ts", 's', "@to_char(~1, $2)"},
    {"to_char", "zs", 's', "@to_char(~1, $2)"},
    {"to_char", "vs", 's', "@to_char(~1, $2)"},
    {"to_char", "ms", 's', "@to_char(~1, $2)"},
    {"to_char", "ns", 's', "@number_to_char(#1, $2)"},
    {"to_char", "fs", 's', "@number_to_char(CAST(CAST($1 AS DOUBLE) AS VARCHAR), $2, '15')"},
    {"to_char", "rs", 's', "@number_to_char(CAST(CAST($1 AS DOUBLE) AS VARCHAR), $2, '6')"},

    // Numbers. number_functions.cc has those whose type depends on a scale.
    {"^ power pow", "ff", 'f',
     "CASE WHEN $1 < 0 AND $2 <> floor($2) OR $1 = 0 AND $2 < 0 THEN !(2201F the power is undefined or "
     "complex) ELSE pow($1, $2) END"},
    {"sqrt |/", "f", 'f',
     "CASE WHEN $1 < 0 THEN !(2201F cannot take square root of a negative number) ELSE sqrt($1) END"},
    {"ln", "f", 'f',
     "CASE WHEN $1 <= 0 THEN !(2201E cannot take logarithm of zero or a negative number) ELSE ln($1) END"},
    {"log log10", "f", 'f',
     "CASE WHEN $1 <= 0 THEN !(2201E cannot take logarithm of zero or a negative number) ELSE log10($1) END"},
    {"log", "ff", 'F',
     "CASE WHEN $1 <= 0 OR $2 <= 0 THEN !(2201E cannot take logarithm of zero or a negative number) ELSE "
     "ln($2) // ln($1) END"},
    {"exp", "f", 'f', "exp($1)"},
    {"cbrt ||/", "f", 'f', "cbrt($1)"},
    {"asin", "f", 'f', "CASE WHEN abs($1) > 1 THEN !(22003 input is out of range) ELSE asin($1) END"},
    {"acos", "f", 'f', "CASE WHEN abs($1) > 1 THEN !(22003 input is out of range) ELSE acos($1) END"},
    {"sin cos tan cot atan sinh cosh tanh asinh acosh atanh degrees radians floor ceil ceiling trunc", "f",
     'f', "$_($1)"},
    {"atan2", "ff", 'f', "atan2($1, $2)"},
    {"pi random", "", 'f', "$_()"},
    {"round", "f", 'f', "roundbankers($1, 0)"},
    {"sign", "f", 'f', "CAST(sign($1) AS DOUBLE)"},
    {"div", "nn", 'N', "@div(#1, #2)"},
    {"gcd lcm", "ii", 'i', "CAST($_($1, $2) AS INTEGER)"},
    {"gcd lcm", "ll", 'l', "$_($1, $2)"},
    {"factorial", "i", 'N', "CAST(factorial($1) AS VARCHAR)"},
    {"trim_scale", "n", 'N', "@trim_scale(#1)"},
    {"scale", "n", 'i',
     "CASE WHEN right(#1, 1) <= '9' THEN CAST(length(split_part(#1, '.', 2)) AS INTEGER) END"},
    {"width_bucket", "nnni", 'i',
     "CAST(CASE WHEN #1 || #2 || #3 || #4 IS NOT NULL THEN greatest(0, least($4 + 1, "
     "CAST(@div(@add(@multiply(#4, @subtract(#1, #2)), @subtract(#3, #2)), @subtract(#3, #2)) AS DOUBLE))) "
     "END AS INTEGER)"},
    {"width_bucket", "fffi", 'i',
     "CAST(CASE WHEN $1 + $2 + $3 + $4 IS NOT NULL THEN greatest(0, least($4 + 1, floor($4 * ($1 - $2) // "
     "($3 - $2)) + 1)) END AS INTEGER)"},
    {"pg_size_pretty", "n", 's', "@size_pretty(#1)"},
    {"to_hex", "i", 's', "lower(to_hex(CAST($1 AS BIGINT) & 4294967295))"},
    {"to_hex", "l", 's', "lower(to_hex($1))"},

    // Text.
    {"length char_length character_length", "s", 'i', "CAST(length($1) AS INTEGER)"},
    {"octet_length", "s", 'i', "CAST(strlen($1) AS INTEGER)"},
    {"length octet_length", "y", 'i', "CAST(octet_length($1) AS INTEGER)"},
    {"bit_length", "s", 'i', "CAST(strlen($1) * 8 AS INTEGER)"},
    {"upper", "s", 's', "replace(upper($1), 'ẞ', 'ß')"},
    {"lower md5", "s", 's', "$_($1)"},
    {"reverse", "s", 's', "@reverse($1)"},
    {"ltrim rtrim", "s", 's', "$_($1, ' ')"},
    {"ltrim rtrim", "ss", 's', "$_($1, $2)"},
    {"btrim", "s", 's', "trim($1, ' ')"},
    {"btrim", "ss", 's', "trim($1, $2)"},
    {"initcap", "s", 's', "@initcap(lower($1), replace(upper($1), 'ẞ', 'ß'))"},
    {"left right repeat", "si", 's', "$_($1, $2)"},
    {"lpad rpad", "si", 's', "$_($1, $2 * CAST($2 > 0 AS INTEGER), ' ')"},
    {"lpad rpad", "sis", 's',
     "CASE WHEN $3 = '' THEN left($1, if($2 < 0, 0, $2)) ELSE $_($1, $2 * CAST($2 > 0 AS INTEGER), $3) END"},
    {"replace translate", "sss", 's', "$_($1, $2, $3)"},
    {"strpos", "ss", 'i', "CAST(strpos($1, $2) AS INTEGER)"},
    {"starts_with ^@", "ss", 'b', "starts_with($1, $2)"},
    {"split_part", "ssi", 's',
     "CASE WHEN $3 = 0 THEN !(22023 field position must not be zero) WHEN $2 = '' THEN left($1, if(abs($3) "
     "<> 1, 0, abs($3) * 2147483647)) ELSE split_part($1, $2, $3) END"},
    {"substr substring", "si", 's', "substr($1, if($2 < 1, 1, $2))"},
    {"substr substring", "sii", 's',
     "CASE WHEN $3 < 0 THEN !(22011 negative substring length not allowed) WHEN $2 < 1 AND $3 >= 0 THEN "
     "left($1, greatest(CAST($2 AS BIGINT) + $3 - 1, 0)) ELSE substr($1, $2, $3) END"},
    {"substr substring", "yi", 'y', "unhex(substr(hex($1), if($2 < 1, 1, 2 * $2 - 1)))"},
    {"substr substring", "yii", 'y',
     "unhex(substr(hex($1), if($2 < 1, 1, 2 * $2 - 1), 2 * greatest($3 + least($2 - 1, 0), 0)))"},
    {"overlay", "ssi", 's', "overlay($1, $2, $3)"},
    {"overlay", "ssii", 's', "overlay($1, $2, $3, $4)"},
    {"ascii", "s", 'i', "ascii($1)"},
    {"chr", "i", 's', "CASE WHEN $1 = 0 THEN !(54000 null character not permitted) ELSE chr($1) END"},
    {"quote_literal", "x", 's', "@quote_literal(#1)"},
    {"quote_nullable", "x", 's', "coalesce(@quote_literal(#1), 'NULL')"},
    {"md5", "y", 's', "md5($1)"},
    {"sha256", "y", 'y', "unhex(sha256($1))"},
    {"get_byte", "yi", 'i', "CAST('0x' || substr(hex($1), 2 * $2 + 1, 2) AS INTEGER)"},
    {"gen_random_uuid", "", 'u', "gen_random_uuid()"},
    {"~", "ss", 'b', "regexp_matches($1, @regex($2, ''))"},
    {"regexp_like", "ss", 'b', "regexp_matches($1, @regex($2, ''))"},
    {"~*", "ss", 'b', "regexp_matches($1, @regex($2, 'i'))"},
    {"!~", "ss", 'b', "(NOT regexp_matches($1, @regex($2, '')))"},
    {"!~*", "ss", 'b', "(NOT regexp_matches($1, @regex($2, 'i')))"},
    {"regexp_like", "sss", 'b', "regexp_matches($1, @regex($2, $3))"},
    {"regexp_count", "ss", 'i', "CAST(len(regexp_extract_all($1, @regex($2, ''))) AS INTEGER)"},
    {"regexp_substr", "ss", 's', "regexp_extract_all($1, @regex($2, ''))[1]"},
    {"regexp_replace", "sss", 's', "regexp_replace($1, @regex($2, ''), @replacement($3))"},
    {"similar_to", "sss", 'b', "regexp_full_match($1, @similar($2, $3))"},
    {"string_to_array", "ss", 'S',
     "CASE WHEN $1 = '' THEN [] WHEN $2 = '' AND $1 IS NOT NULL THEN [$1] ELSE string_split($1, coalesce($2, "
     "'')) END"},

    {"string_to_array", "sss", 'S',
     "list_transform(CASE WHEN $1 = '' THEN [] WHEN $2 = '' AND $1 IS NOT NULL THEN [$1] ELSE "
     "string_split($1, coalesce($2, '')) END, lambda strom_item: nullif(strom_item, $3))"},

    // Arrays. The catalog's vectors start at 0, which set_functions.cc handles.
    {"|| array_cat", "aa", '1', "CASE WHEN $1 IS NOT NULL OR $2 IS NOT NULL THEN list_concat($1, $2) END"},
    {"|| array_append", "ae", '1', "list_append($1, $2)"},
    {"|| array_prepend", "ea", 'A', "list_prepend($1, $2)"},
    {"@>", "aa", 'b', "(list_has_all($1, $2) > (list_count($2) < len($2)))"},
    {"<@", "aa", 'b', "(list_has_all($2, $1) > (list_count($1) < len($1)))"},
    {"&&", "aa", 'b', "list_has_any($1, $2)"},
    {"cardinality", "a", 'i', "CAST(len($1) AS INTEGER)"},
    {"array_length array_upper", "ai", 'i', "CASE WHEN $2 = 1 THEN CAST(nullif(len($1), 0) AS INTEGER) END"},
    {"array_lower", "ai", 'i', "CASE WHEN $2 = 1 AND len($1) > 0 THEN 1 END"},
    {"array_ndims", "a", 'i', "CASE WHEN len($1) > 0 THEN 1 END"},
    {"array_position", "ae", 'i', "list_position($1, $2)"},
    {"array_dims", "a", 's', "('[1:' || nullif(len($1), 0) || ']')"},
    {"array_remove", "ae", '1', "list_filter($1, lambda strom_item: strom_item IS DISTINCT FROM $2)"},
    {"array_replace", "aee", '1',
     "list_transform($1, lambda strom_item: if(strom_item IS DISTINCT FROM $2, strom_item, $3))"},

    // JSON is text, so that numbers keep their digits.
    {"->", "js", '1', "@json_get($1, 'key', $2)"},
    {"->", "Ji", '1', "@json_get($1, 'element', #2)"},
    {"->", "ji", '1', "@json_get($1, 'index', #2)"},
    {"#>", "jS", '1', "@json_get($1, 'path', %2)"},
    {"->>", "js", 's', "@json_text(@json_get($1, 'key', $2))"},
    {"->>", "Ji", 's', "@json_text(@json_get($1, 'element', #2))"},
    {"->>", "ji", 's', "@json_text(@json_get($1, 'index', #2))"},
    {"#>>", "jS", 's', "@json_text(@json_get($1, 'path', %2))"},
    {"@>", "JJ", 'b', "(@json_contains($1, $2) = 't')"},
    {"<@", "JJ", 'b', "(@json_contains($2, $1) = 't')"},
    {"? jsonb_exists", "Js", 'b',
     "list_contains(CAST(CAST(@json_parts($1, 'names') AS JSON) AS VARCHAR[]), $2)"},
    {"?| jsonb_exists_any", "JS", 'b',
     "list_has_any(CAST(CAST(@json_parts($1, 'names') AS JSON) AS VARCHAR[]), $2)"},
    {"?& jsonb_exists_all", "JS", 'b',
     "list_has_all(CAST(CAST(@json_parts($1, 'names') AS JSON) AS VARCHAR[]), $2)"},
    {"||", "JJ", 'J', "@json_concat($1, $2)"},
    {"-", "Js", 'J', "@json_without($1, 'names', '[' || %2 || ']')"},
    {"-", "JS", 'J', "@json_without($1, 'names', %2)"},
    {"-", "Ji", 'J', "@json_without($1, 'index', #2)"},
    {"jsonb_strip_nulls", "J", 'J', "@jsonb(@json_strip_nulls($1))"},
    {"json_strip_nulls", "j", 'j', "@json_strip_nulls($1)"},
    {"to_json row_to_json array_to_json", "x", 'j', "%1"},
    {"to_jsonb", "x", 'J', "@jsonb(%1)"},
    {"json_typeof jsonb_typeof", "j", 's', "@json_type($1)"},
    {"json_array_length jsonb_array_length", "j", 'i',
     "CAST(json_array_length(@json_parts($1, 'elements')) AS INTEGER)"},
    {"||", "yy", 'y', "($1 || $2)"},

    // Aggregates and window functions.
    {"count", "x", 'l', "count{$1}"},
    {"min max", "s", 's', "$_{$1}"},
    {"min max any_value first_value last_value bit_and bit_or bit_xor", "x", '1', "$_{$1}"},
    {"nth_value", "xl", '1', "nth_value{$1, $2}"},
    {"bool_and every", "b", 'b', "bool_and{$1}"},
    {"bool_or", "b", 'b', "bool_or{$1}"},
    {"array_agg", "x", 'A', "array_agg{$1}"},
    {"string_agg", "ss", 's', "string_agg{$1, coalesce($2, '')}"},
    {"string_agg", "yy", 'y', "unhex(string_agg{hex($1), coalesce(hex($2), '')})"},
    {"json_object_agg", "xx", 'j',
     "(chr(123) || ' ' || string_agg{^1 || ' : ' || coalesce(%2, 'null'), ', '} || ' ' || "
     "chr(125))"},
    {"jsonb_object_agg", "xx", 'J',
     "@jsonb(chr(123) || string_agg{^1 || ':' || coalesce(%2, 'null'), ','} || chr(125))"},
    {"avg", "v", 'v', "avg{$1}"},
    {"sum", "v", 'v',
     "(to_months(CAST(sum{date_part('year', $1) * 12 + date_part('month', $1)} AS INTEGER)) + "
     "to_days(CAST(sum{date_part('day', $1)} AS INTEGER)) + to_microseconds(CAST(sum{date_part('hour', $1) * "
     "3600000000 + date_part('minute', $1) * 60000000 + date_part('microseconds', $1)} AS BIGINT)))"},
    {"sum", "r", 'r', "CAST(sum{$1} AS FLOAT)"},
    {"sum avg", "f", 'f', "$_{$1}"},
    {"stddev stddev_samp stddev_pop variance var_samp var_pop", "n", 'F', "$_{CAST($1 AS DOUBLE)}"},
    {"stddev stddev_samp stddev_pop variance var_samp var_pop", "f", 'f', "abs($_{$1} + 0 * max{$1})"},
    {"corr regr_slope regr_intercept", "ff", 'f', "nullif($_{$1, $2}, CAST('NaN' AS DOUBLE))"},
    {"covar_pop covar_samp regr_avgx regr_avgy regr_r2 regr_sxx regr_sxy regr_syy", "ff", 'f', "$_{$1, $2}"},
    {"regr_count", "ff", 'l', "CAST(regr_count{$1, $2} AS BIGINT)"},
    {"row_number rank dense_rank", "", 'l', "$_{}"},
    {"percent_rank cume_dist", "", 'f', "$_{}"},
    {"ntile", "i", 'i', "CAST(ntile{$1} AS INTEGER)"},
};

}  // namespace

std::span<const Rule> function_rules() { return kRules; }

}  // namespace strom::sql::postgres
