"""The forms of expressions, by the type of their value; `;` parts them, and one that is named twice comes twice as often.

`<int>` is an expression of that type and `<=int>` a literal, `<?int>` a query of one such column and `<!int>` one of at most one
row. `T` is any type, the same throughout a form, and `N` any of the numbers. `«a¦b»` is one of these texts.

No form tells equal values apart (`1.0` and `1.00`, `0` and `-0`), since it is open which of them a group shows.
"""

# The types of expressions, and those of columns that they stand for.
TYPES = {
    "int": ["int4", "int2"], "big": ["int8"], "num": ["numeric", "numeric(8,2)"], "float": ["float8"], "text": ["text", "varchar(5)"],
    "bool": ["bool"], "date": ["date"], "time": ["timestamp"], "array": ["int4[]"], "json": ["jsonb"],
}
WEIGHTS = [30, 8, 12, 6, 18, 10, 5, 5, 2, 2]
NUMBERS = ["int", "big", "num", "float"]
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
        ((<int>, <T>) {COMPARED} (<int>, <T>)); (<int> {COMPARED} «ANY¦ALL» (<array>));
        («<array> @> <array>¦<array> && <array>¦<json> @> <json>¦<json> ? <text>»)"""),
    "int": forms("""(<int> «+¦-¦*» <int>); (<int> «+¦-¦*» <=int>); (<int> «/¦%» «2¦1¦nullif(<int>, 0)»); (<int> «&¦|¦#» <int>); (- <int>);
        abs(<int>); «length¦octet_length¦ascii»(<text>); strpos(<text>, <text>); <N>::«int4¦int2»; <bool>::int4; (<date> - <date>);
        «cardinality(<array>)¦(<array>)[<int>]»"""),
    "big": forms("(<big> «+¦-¦*» «<big>¦<int>»); (<big> «/¦%» nullif(<int>, 0)); <N>::int8; abs(<big>); coalesce(<int>, <big>)"),
    "num": forms("""(<num> «+¦-¦*» <num>); (<num> «+¦-¦*» «<int>¦<big>»); (<num> «/¦%» nullif(<num>, 0)); (- <num>); coalesce(<int>, <num>);
        «abs¦ceil¦floor¦round¦sign»(<num>); «round¦trunc»(<num>, «1¦3¦-1»); <N>::numeric«¦(12,1)»;
        extract(«year¦month¦dow¦week¦epoch» FROM «<date>¦<time>»)"""),
    "float": forms("(<float> «+¦-¦*» <N>); (<float> / 2); (- <float>); «abs¦ceil¦floor¦round¦sign»(<float>); <N>::float8"),
    "text": forms("""(<text> || «<text>¦<int>»); «lower¦upper¦btrim¦reverse¦initcap¦md5»(<text>); «left¦right»(<text>, <int> % 4);
        substr(<text>, <int> % 4«¦, 1»); «replace¦translate¦concat_ws»(<text>, <text>, <text>); concat(<text>, «<int>¦<bool>¦<text>»);
        «lpad¦rpad»(<text>, 3, <text>); split_part(<text>, <text>, «1¦2¦-1»); <text>::varchar(1); to_char(<time>, 'YYYY-MM-DD HH24');
        «<int>¦<big>¦<bool>¦<date>¦<time>¦<array>¦<json>¦round(<num>, 2)»::text; «(<json> ->> 'a')¦jsonb_typeof(<json>)»"""),
    "date": forms("(<date> «+¦-» <int> % 400); <time>::date"),
    "time": forms("""(«<time>¦<date>» «+¦-» interval '«1 day¦1 month¦90 minutes»'); <date>::timestamp;
        date_trunc('«year¦month¦week¦day¦hour»', <time>)"""),
    "array": forms("ARRAY[<int>::int4, <int>]; (<array> || <array>); array_«append¦remove»(<array>, <int>::int4)"),
    "json": forms("(<json> -> «'a'¦'b'¦0»); to_jsonb(«<int>¦<text>¦<bool>»); jsonb_build_object('a', <int>)"),
}
EXTREME = "«min¦max»(<T>)"
AGGREGATES = {
    "int": [EXTREME, EXTREME, "bit_«and¦or»(<int>)"],
    "big": [EXTREME, "count(*)", "count(«¦DISTINCT »«<N>¦<text>¦<date>»)", "sum(«¦¦DISTINCT »<int>)"],
    "num": [EXTREME, "«sum¦avg»(«¦¦DISTINCT »«<num>¦<big>»)", "avg(<int>)"],
    "float": [EXTREME, "«sum¦avg»(floor(greatest(least(<float>, 1000), -1000)))"],
    "bool": ["bool_«and¦or»(<bool>)"],
    "text": [EXTREME], "date": [EXTREME], "time": [EXTREME], "array": [EXTREME],
}
# Aggregates whose value hangs on the order: the name, the type of what they gather, and what stands behind it.
GATHERING = {"text": ("string_agg", "text", ", ','"), "array": ("array_agg", "int", ""), "json": ("jsonb_agg", "text", "")}
RANKS = {"big": ["rank()", "dense_rank()"], "float": ["percent_rank()", "cume_dist()"]}
# Window functions that need an order without ties.
POSITIONAL = forms("«lag¦lead»(<T>«¦, 2¦, 1, <=T>»); «first¦last»_value(<T>); nth_value(<T>, 2)")
NUMBERING = {"big": ["row_number()"], "int": ["ntile(3)"]}
BOUNDS = """ BETWEEN «UNBOUNDED PRECEDING¦1 PRECEDING¦CURRENT ROW» AND «CURRENT ROW¦2 FOLLOWING¦UNBOUNDED FOLLOWING»\
«¦¦¦¦ EXCLUDE CURRENT ROW¦ EXCLUDE TIES»"""
DIRECTION = "«¦ DESC»«¦¦ NULLS FIRST¦ NULLS LAST»"
