"""The forms of expressions, by the type of their value; `;` parts them, and one that is named twice comes twice as often.

`<int>` is an expression of that type and `<=int>` a literal, `<?int>` a query of one such column and `<!int>` one of at most one
row. `T` is any type, the same throughout a form, and `N` any of the numbers. `«a¦b»` is one of these texts.

No form tells equal values apart (`1.0` and `1.00`, `0` and `-0`, `1 day` and `24:00`), since it is open which of them a group shows.
"""

# The types of expressions, and those of columns that they stand for.
TYPES = {
    "int": ["int4", "int2"], "big": ["int8"], "num": ["numeric", "numeric(8,2)"], "float": ["float8", "float4"],
    "text": ["text", "varchar(5)"], "bool": ["bool"], "date": ["date"], "time": ["timestamp"], "array": ["int4[]"], "json": ["jsonb"],
    "zoned": ["timestamptz"], "span": ["interval"], "padded": ["char(3)"], "texts": ["text[]"], "clock": ["time"], "uuid": ["uuid"],
    "bytes": ["bytea"],
}
WEIGHTS = [30, 8, 12, 6, 18, 10, 5, 5, 2, 2, 5, 4, 2, 2, 1, 1, 1]
NUMBERS = ["int", "big", "num", "float"]
# PostgreSQL gets a `coalesce` for it. Its planner takes `x = ANY (array)` for NULL where x is, which it is not of an empty array, and
# so loses the rows of `a LEFT JOIN b ON false WHERE (b.x = ANY ('{}')) IS NOT NULL`.
OPAQUE = "/*opaque*/"
COMPARED = "«=¦=¦=¦<>¦<¦<=¦>¦>=»"


def forms(text):
    return [form.strip() for form in text.split(";")]


OF_ANY_TYPE = forms("""CASE WHEN <bool> THEN <T> ELSE <T> END; CASE WHEN <bool> THEN <T> WHEN <bool> THEN <T> END;
    CASE <int> WHEN <int> THEN <T> ELSE <T> END; coalesce(<T>, <T>); coalesce(<T>, <=T>); nullif(<T>, <T>); «greatest¦least»(<T>, <T>);
    (<!T>)""")
CONDITIONS = forms(f"""(<T> {COMPARED} <T>); (<T> {COMPARED} <=T>); (<N> {COMPARED} <N>); (<bool> AND <bool>); (<bool> OR <bool>);
    (NOT <bool>); (<T> IS «¦NOT »NULL)""")
SUBQUERIES = forms(f"(<T> «¦NOT »IN (<?T>)); («¦NOT »EXISTS (<?int>)); (<T> {COMPARED} «ANY¦ALL» (<?T>)); (<T> {COMPARED} (<!T>))")
SCALARS = {
    "bool": 3 * CONDITIONS + SUBQUERIES + forms(f"""(<bool> IS «¦NOT »«TRUE¦FALSE¦UNKNOWN»); (<T> IS «¦NOT »DISTINCT FROM <T>);
        (<T> «¦NOT »IN (<=T>, <T>«¦, NULL»)); (<T> «¦NOT »IN (<=T>, <=T>, <=T>, <=T>«¦, NULL»));
        (<T> «¦NOT »BETWEEN «¦¦SYMMETRIC »<T> AND <T>); (<text> «¦NOT »«LIKE¦ILIKE» «'%'¦'a%'¦'_'¦'%文'¦'a\\%'¦'a'¦<text>»);
        (<text> «~¦!~¦~*» '«^a¦^a$¦.*¦a|中¦^(a|b)$¦»'); starts_with(<text>, <text>); (<date> {COMPARED} <time>);
        ((<int>, <T>) {COMPARED} (<int>, <T>)); {OPAQUE}(<int> {COMPARED} «ANY¦ALL» (<array>));
        («<array> @> <array>¦<array> && <array>¦<json> @> <json>¦<json> ? <text>¦<json> ?| <texts>»);
        (<zoned> {COMPARED} «<date>¦<time>»); isfinite(«<date>¦<time>¦<zoned>»); (<padded> {COMPARED} <text>);
        {OPAQUE}(<text> «{COMPARED[1:-1]}¦LIKE» «ANY¦ALL» (<texts>)); («<texts> @> <texts>¦<texts> && <texts>¦<text> SIMILAR TO '(a|b)%'»);
        ((<int>, <T>) IS «¦NOT »NULL); ((<int>, <text>) «¦NOT »IN ((1, 'a'), (<int>, <text>)))"""),
    "int": forms("""(<int> «+¦-¦*» <int>); (<int> «+¦-¦*» <=int>); (<int> «/¦%» «2¦1¦nullif(<int>, 0)»); (<int> «&¦|¦#» <int>); (- <int>);
        abs(<int>); «length¦octet_length¦ascii»(<text>); strpos(<text>, <text>); <N>::«int4¦int2»; <bool>::int4; (<date> - <date>);
        «cardinality(<array>)¦(<array>)[<int>]¦array_position(<texts>, <text>::text)¦array_length(<texts>, 1)»;
        «length(<bytes>)¦length(<padded>)¦num_nulls(<int>, <text>)¦gcd(<int>, <int>)¦width_bucket(<num>, 0, 5, 3)»"""),
    "big": forms("(<big> «+¦-¦*» «<big>¦<int>»); (<big> «/¦%» nullif(<int>, 0)); <N>::int8; abs(<big>); coalesce(<int>, <big>)"),
    "num": forms("""(<num> «+¦-¦*» <num>); (<num> «+¦-¦*» «<int>¦<big>»); (<num> «/¦%» nullif(<num>, 0)); (- <num>); coalesce(<int>, <num>);
        «abs¦ceil¦floor¦round¦sign»(<num>); «round¦trunc»(<num>, «1¦3¦-1»); <N>::numeric«¦(12,1)»;
        extract(«year¦month¦dow¦week¦epoch» FROM «<date>¦<time>¦<zoned>»); extract(epoch FROM «<span>¦<clock>»); div(<num>, 2)"""),
    "float": forms("""(<float> «+¦-¦*» <N>); (<float> / 2); (- <float>); «abs¦ceil¦floor¦round¦sign»(<float>); <N>::«float8¦float4»;
        «coalesce¦greatest»(<N>, <float>); date_part('«epoch¦hour¦doy»', «<zoned>¦<time>»)"""),
    "text": forms("""(<text> || «<text>¦<int>»); «lower¦upper¦btrim¦reverse¦initcap¦md5»(<text>); «left¦right»(<text>, <int> % 4);
        substr(<text>, <int> % 4«¦, 1»); «replace¦translate¦concat_ws»(<text>, <text>, <text>); concat(<text>, «<int>¦<bool>¦<text>»);
        «lpad¦rpad»(<text>, 3, <text>); split_part(<text>, <text>, «1¦2¦-1»); <text>::varchar(1); to_char(<time>, 'YYYY-MM-DD HH24');
        «<int>¦<big>¦<bool>¦<date>¦<time>¦<array>¦<json>¦round(<num>, 2)»::text; «(<json> ->> 'a')¦jsonb_typeof(<json>)¦(<json> #>> '{b,0}')»;
        «<zoned>¦<padded>¦<texts>¦<uuid>¦<bytes>¦<clock>¦row(<int>, <text>)»::text; «array_to_string(<texts>, ',', '*')¦(<texts>)[<int>]»;
        «format('%s-%L', <text>, <int>)¦quote_nullable(<text>)¦repeat(<text>, <int> % 3)¦encode(<bytes>, 'hex')¦(<padded> || <text>)»;
        «regexp_replace(<text>, 'a|中', 'x', 'g')¦trim(LEADING <text> FROM <text>)¦substring(<text> FROM '.(.)')»"""),
    "date": forms("(<date> «+¦-» <int> % 400); «<time>¦<zoned>»::date"),
    "time": forms("""(«<time>¦<date>» «+¦-» interval '«1 day¦1 month¦90 minutes»'); <date>::timestamp;
        date_trunc('«year¦month¦week¦day¦hour»', <time>); (<zoned> AT TIME ZONE 'Asia/Shanghai'); «(<date> + <clock>)¦(<time> + <span>)»"""),
    "zoned": forms("""(<zoned> «+¦-» <span>); «<date>¦<time>»::timestamptz; «coalesce¦least»(«<date>¦<time>», <zoned>);
        (<time> AT TIME ZONE '«UTC¦Asia/Shanghai¦America/New_York»');
        date_trunc('«quarter¦month¦day¦hour»', <zoned>); date_bin('15 min', <zoned>, '2001-01-01')"""),
    "span": forms("""(<span> «+¦-» <span>); (- <span>); (<span> * (<int> % 5)); («<zoned> - <zoned>¦<clock> - <clock>»);
        justify_hours(<span>); make_interval(days => <int> % 29)"""),
    "clock": forms("(<clock> «+¦-» <span>); <time>::time"),
    "padded": forms("<text>::«char(3)¦char(2)¦bpchar»"),
    "uuid": forms("md5(<text>)::uuid; <uuid>::text::uuid"),
    "bytes": forms("(<bytes> || <bytes>); convert_to(<text>, 'UTF8'); substr(<bytes>, 2); sha256(<bytes>)"),
    "texts": forms("""ARRAY[<text>::text, <text>]; (<texts> || <texts>); string_to_array(<text>, <text>); (<texts>)[1:2]; <array>::text[];
        array_«append¦remove»(<texts>, <text>::text); regexp_match(<text>, '(a)(.)?')"""),
    "array": forms("ARRAY[<int>::int4, <int>]; (<array> || <array>); array_«append¦remove»(<array>, <int>::int4)"),
    "json": forms("""(<json> -> «'a'¦'b'¦0»); to_jsonb(«<int>¦<text>¦<bool>¦<texts>¦<zoned>»); jsonb_build_object('a', <int>);
        (<json> || <json>); «jsonb_build_array(<text>, <json>)¦jsonb_strip_nulls(<json>)»"""),
}
EXTREME = "«min¦max»(<T>)"
# Aggregates of any type with an order, which are no window functions.
ORDERED = "«mode()¦percentile_disc(0.5)» WITHIN GROUP (ORDER BY <T>)"
AGGREGATES = {
    "int": [EXTREME, EXTREME, "bit_«and¦or»(<int>)"],
    "big": [EXTREME, "count(*)", "count(«¦DISTINCT »«<N>¦<N>¦<text>¦<date>¦<span>¦<json>¦<texts>»)", "sum(«¦¦DISTINCT »<int>)"],
    "num": [EXTREME, "«sum¦avg»(«¦¦DISTINCT »«<num>¦<big>»)", "avg(<int>)", "«var_pop¦variance»(<int>)"],
    "float": [EXTREME, "«sum¦avg»(floor(greatest(least(<float>, 1000), -1000)))"],
    "bool": ["bool_«and¦or»(<bool>)"],
    "span": [EXTREME, "sum(<span>)"],
} | {kind: [EXTREME] for kind in ["text", "padded", "date", "time", "zoned", "clock", "array", "texts"]}
# Aggregates whose value hangs on the order: the name, the type of what they gather, and what stands behind it.
GATHERING = {
    "text": ("string_agg", "text", ", ','"), "bytes": ("string_agg", "bytes", ", ','"), "array": ("array_agg", "int", ""),
    "texts": ("array_agg", "text", ""), "json": ("jsonb_agg", "text", ""),
}
# Functions in FROM, by the type of their one column.
SETS = {
    "int": forms("unnest(<array>); generate_series(1, (<int> % 4)::int4)"),
    "text": forms("unnest(<texts>); regexp_split_to_table(<text>, '')"),
}
RANKS = {"big": ["rank()", "dense_rank()"], "float": ["percent_rank()", "cume_dist()"]}
# Window functions that need an order without ties.
POSITIONAL = forms("«lag¦lead»(<T>«¦, 2¦, 1, <=T>»); «first¦last»_value(<T>); nth_value(<T>, 2)")
NUMBERING = {"big": ["row_number()"], "int": ["ntile(3)"]}
BOUNDS = """ BETWEEN «UNBOUNDED PRECEDING¦1 PRECEDING¦CURRENT ROW» AND «CURRENT ROW¦2 FOLLOWING¦UNBOUNDED FOLLOWING»\
«¦¦¦¦ EXCLUDE CURRENT ROW¦ EXCLUDE TIES»"""
DIRECTION = "«¦ DESC»«¦¦ NULLS FIRST¦ NULLS LAST»"
LIMIT = "«¦ LIMIT 1¦ LIMIT 3¦ LIMIT 5»«¦¦ OFFSET 2»"
