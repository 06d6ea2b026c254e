-- pg_dump 15.18: schema and data, restored into a new database by psql and pg_restore
--- simple {"startup": {"application_name": "pg_dump"}}
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SELECT pg_catalog.pg_is_in_recovery()
--- simple
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SET DATESTYLE = ISO
--- simple
SET INTERVALSTYLE = POSTGRES
--- simple
SET extra_float_digits TO 3
--- simple
SET synchronize_seqscans TO off
--- simple
SET statement_timeout = 0
--- simple
SET lock_timeout = 0
--- simple
SET idle_in_transaction_session_timeout = 0
--- simple
SET row_security = off
--- simple
SELECT set_config(name, 'view, foreign-table', false) FROM pg_settings WHERE name = 'restrict_nonsystem_relation_kind'
--- simple
BEGIN
--- simple in a block
SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY
--- simple in a block
SELECT oid, rolname FROM pg_catalog.pg_roles ORDER BY 1
--- simple in a block
SELECT x.tableoid, x.oid, x.extname, n.nspname, x.extrelocatable, x.extversion, x.extconfig, x.extcondition FROM pg_extension x JOIN pg_namespace n ON n.oid = x.extnamespace
--- simple in a block {"differs": "rows of pg_depend"}
SELECT classid, objid, refobjid FROM pg_depend WHERE refclassid = 'pg_extension'::regclass AND deptype = 'e' ORDER BY 3
--- simple in a block
SELECT n.tableoid, n.oid, n.nspname, n.nspowner, n.nspacl, acldefault('n', n.nspowner) AS acldefault FROM pg_namespace n
--- simple in a block {"differs": "rows of pg_am pg_class pg_depend pg_foreign_table pg_tablespace"}
SELECT c.tableoid, c.oid, c.relname, c.relnamespace, c.relkind, c.reltype, c.relowner, c.relchecks, c.relhasindex, c.relhasrules, c.relpages, c.relhastriggers, c.relpersistence, c.reloftype, c.relacl, acldefault(CASE WHEN c.relkind = 'S' THEN 's'::"char" ELSE 'r'::"char" END, c.relowner) AS acldefault, CASE WHEN c.relkind = 'f' THEN (SELECT ftserver FROM pg_catalog.pg_foreign_table WHERE ftrelid = c.oid) ELSE 0 END AS foreignserver, c.relfrozenxid, tc.relfrozenxid AS tfrozenxid, tc.oid AS toid, tc.relpages AS toastpages, tc.reloptions AS toast_reloptions, d.refobjid AS owning_tab, d.refobjsubid AS owning_col, tsp.spcname AS reltablespace, false AS relhasoids, c.relispopulated, c.relreplident, c.relrowsecurity, c.relforcerowsecurity, c.relminmxid, tc.relminmxid AS tminmxid, array_remove(array_remove(c.reloptions,'check_option=local'),'check_option=cascaded') AS reloptions, CASE WHEN 'check_option=local' = ANY (c.reloptions) THEN 'LOCAL'::text WHEN 'check_option=cascaded' = ANY (c.reloptions) THEN 'CASCADED'::text ELSE NULL END AS checkoption, am.amname, (d.deptype = 'i') IS TRUE AS is_identity_sequence, c.relispartition AS ispartition 
FROM pg_class c
LEFT JOIN pg_depend d ON (c.relkind = 'S' AND d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.objsubid = 0 AND d.refclassid = 'pg_class'::regclass AND d.deptype IN ('a', 'i'))
LEFT JOIN pg_tablespace tsp ON (tsp.oid = c.reltablespace)
LEFT JOIN pg_am am ON (c.relam = am.oid)
LEFT JOIN pg_class tc ON (c.reltoastrelid = tc.oid AND tc.relkind = 't' AND c.relkind <> 'p')
WHERE c.relkind IN ('r', 'S', 'v', 'c', 'm', 'f', 'p')
ORDER BY c.oid
--- simple in a block
LOCK TABLE public.people IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE shop.products IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE shop.orders IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE "数据 仓库"."销售 ""额""" IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE public."Mixed Case" IN ACCESS SHARE MODE
--- simple in a block {"differs": "rows of pg_cast pg_depend pg_init_privs pg_namespace pg_proc pg_transform pip.initprivs"}
SELECT p.tableoid, p.oid, p.proname, p.prolang, p.pronargs, p.proargtypes, p.prorettype, p.proacl, acldefault('f', p.proowner) AS acldefault, p.pronamespace, p.proowner FROM pg_proc p LEFT JOIN pg_init_privs pip ON (p.oid = pip.objoid AND pip.classoid = 'pg_proc'::regclass AND pip.objsubid = 0) WHERE p.prokind <> 'a'
  AND NOT EXISTS (SELECT 1 FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'i')
  AND (
  pronamespace != (SELECT oid FROM pg_namespace WHERE nspname = 'pg_catalog')
  OR EXISTS (SELECT 1 FROM pg_cast
  WHERE pg_cast.oid > 16383 
  AND p.oid = pg_cast.castfunc)
  OR EXISTS (SELECT 1 FROM pg_transform
  WHERE pg_transform.oid > 16383 AND 
  (p.oid = pg_transform.trffromsql
  OR p.oid = pg_transform.trftosql))
  OR p.proacl IS DISTINCT FROM pip.initprivs)
--- simple in a block
SELECT tableoid, oid, typname, typnamespace, typacl, acldefault('T', typowner) AS acldefault, typowner, typelem, typrelid, CASE WHEN typrelid = 0 THEN ' '::"char" ELSE (SELECT relkind FROM pg_class WHERE oid = typrelid) END AS typrelkind, typtype, typisdefined, typname[0] = '_' AND typelem != 0 AND (SELECT typarray FROM pg_type te WHERE oid = pg_type.typelem) = oid AS isarray FROM pg_type
--- simple in a block
PREPARE getDomainConstraints(pg_catalog.oid) AS
SELECT tableoid, oid, conname, pg_catalog.pg_get_constraintdef(oid) AS consrc, convalidated FROM pg_catalog.pg_constraint WHERE contypid = $1 ORDER BY conname
--- simple in a block
EXECUTE getDomainConstraints('⟦type shop.price⟧')
--- simple in a block
SELECT tableoid, oid, lanname, lanpltrusted, lanplcallfoid, laninline, lanvalidator, lanacl, acldefault('l', lanowner) AS acldefault, lanowner FROM pg_language WHERE lanispl ORDER BY oid
--- simple in a block
SELECT p.tableoid, p.oid, p.proname AS aggname, p.pronamespace AS aggnamespace, p.pronargs, p.proargtypes, p.proowner, p.proacl AS aggacl, acldefault('f', p.proowner) AS acldefault FROM pg_proc p LEFT JOIN pg_init_privs pip ON (p.oid = pip.objoid AND pip.classoid = 'pg_proc'::regclass AND pip.objsubid = 0) WHERE p.prokind = 'a' AND (p.pronamespace != (SELECT oid FROM pg_namespace WHERE nspname = 'pg_catalog') OR p.proacl IS DISTINCT FROM pip.initprivs)
--- simple in a block
SELECT tableoid, oid, oprname, oprnamespace, oprowner, oprkind, oprleft, oprright, oprcode::oid AS oprcode FROM pg_operator
--- simple in a block
SELECT tableoid, oid, amname, amtype, amhandler::pg_catalog.regproc AS amhandler FROM pg_am
--- simple in a block
SELECT tableoid, oid, opcmethod, opcname, opcnamespace, opcowner FROM pg_opclass
--- simple in a block
SELECT tableoid, oid, opfmethod, opfname, opfnamespace, opfowner FROM pg_opfamily
--- simple in a block
SELECT tableoid, oid, prsname, prsnamespace, prsstart::oid, prstoken::oid, prsend::oid, prsheadline::oid, prslextype::oid FROM pg_ts_parser
--- simple in a block
SELECT tableoid, oid, tmplname, tmplnamespace, tmplinit::oid, tmpllexize::oid FROM pg_ts_template
--- simple in a block
SELECT tableoid, oid, dictname, dictnamespace, dictowner, dicttemplate, dictinitoption FROM pg_ts_dict
--- simple in a block
SELECT tableoid, oid, cfgname, cfgnamespace, cfgowner, cfgparser FROM pg_ts_config
--- simple in a block
SELECT tableoid, oid, fdwname, fdwowner, fdwhandler::pg_catalog.regproc, fdwvalidator::pg_catalog.regproc, fdwacl, acldefault('F', fdwowner) AS acldefault, array_to_string(ARRAY(SELECT quote_ident(option_name) || ' ' || quote_literal(option_value) FROM pg_options_to_table(fdwoptions) ORDER BY option_name), E',
    ') AS fdwoptions FROM pg_foreign_data_wrapper
--- simple in a block
SELECT tableoid, oid, srvname, srvowner, srvfdw, srvtype, srvversion, srvacl, acldefault('S', srvowner) AS acldefault, array_to_string(ARRAY(SELECT quote_ident(option_name) || ' ' || quote_literal(option_value) FROM pg_options_to_table(srvoptions) ORDER BY option_name), E',
    ') AS srvoptions FROM pg_foreign_server
--- simple in a block
SELECT oid, tableoid, defaclrole, defaclnamespace, defaclobjtype, defaclacl, CASE WHEN defaclnamespace = 0 THEN acldefault(CASE WHEN defaclobjtype = 'S' THEN 's'::"char" ELSE defaclobjtype END, defaclrole) ELSE '{}' END AS acldefault FROM pg_default_acl
--- simple in a block {"differs": "rows of pg_collation"}
SELECT tableoid, oid, collname, collnamespace, collowner, collencoding FROM pg_collation
--- simple in a block
SELECT tableoid, oid, conname, connamespace, conowner FROM pg_conversion
--- simple in a block
SELECT tableoid, oid, castsource, casttarget, castfunc, castcontext, castmethod FROM pg_cast c WHERE NOT EXISTS ( SELECT 1 FROM pg_range r WHERE c.castsource = r.rngtypid AND c.casttarget = r.rngmultitypid ) ORDER BY 3,4
--- simple in a block
SELECT tableoid, oid, trftype, trflang, trffromsql::oid, trftosql::oid FROM pg_transform ORDER BY 3,4
--- simple in a block
SELECT inhrelid, inhparent FROM pg_inherits
--- simple in a block
SELECT e.tableoid, e.oid, evtname, evtenabled, evtevent, evtowner, array_to_string(array(select quote_literal(x)  from unnest(evttags) as t(x)), ', ') as evttags, e.evtfoid::regproc as evtfname FROM pg_event_trigger e ORDER BY e.oid
--- simple in a block
SELECT conrelid, confrelid FROM pg_constraint JOIN pg_depend ON (objid = confrelid) WHERE contype = 'f' AND refclassid = 'pg_extension'::regclass AND classid = 'pg_class'::regclass;
--- simple in a block
SELECT
a.attrelid,
a.attnum,
a.attname,
a.atttypmod,
a.attstattarget,
a.attstorage,
t.typstorage,
a.attnotnull,
a.atthasdef,
a.attisdropped,
a.attlen,
a.attalign,
a.attislocal,
pg_catalog.format_type(t.oid, a.atttypmod) AS atttypname,
array_to_string(a.attoptions, ', ') AS attoptions,
CASE WHEN a.attcollation <> t.typcollation THEN a.attcollation ELSE 0 END AS attcollation,
pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_ident(option_name) || ' ' || pg_catalog.quote_literal(option_value) FROM pg_catalog.pg_options_to_table(attfdwoptions) ORDER BY option_name), E',
    ') AS attfdwoptions,
a.attcompression AS attcompression,
a.attidentity,
CASE WHEN a.atthasmissing AND NOT a.attisdropped THEN a.attmissingval ELSE null END AS attmissingval,
a.attgenerated
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧,⟦class public.Mixed Case⟧,⟦class shop.sales⟧,⟦class public.Happy⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_attribute a ON (src.tbloid = a.attrelid) LEFT JOIN pg_catalog.pg_type t ON (a.atttypid = t.oid)
WHERE a.attnum > 0::pg_catalog.int2
ORDER BY a.attrelid, a.attnum
--- simple in a block
SELECT a.tableoid, a.oid, adrelid, adnum, pg_catalog.pg_get_expr(adbin, adrelid) AS adsrc
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_attrdef a ON (src.tbloid = a.adrelid)
ORDER BY a.adrelid, a.adnum
--- simple in a block
SELECT c.tableoid, c.oid, conrelid, conname, pg_catalog.pg_get_constraintdef(c.oid) AS consrc, conislocal, convalidated FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_constraint c ON (src.tbloid = c.conrelid)
WHERE contype = 'c' ORDER BY c.conrelid, c.conname
--- simple in a block
SELECT t.tableoid, t.oid, i.indrelid, t.relname AS indexname, pg_catalog.pg_get_indexdef(i.indexrelid) AS indexdef, i.indkey, i.indisclustered, c.contype, c.conname, c.condeferrable, c.condeferred, c.tableoid AS contableoid, c.oid AS conoid, pg_catalog.pg_get_constraintdef(c.oid, false) AS condef, (SELECT spcname FROM pg_catalog.pg_tablespace s WHERE s.oid = t.reltablespace) AS tablespace, t.reloptions AS indreloptions, i.indisreplident, inh.inhparent AS parentidx, i.indnkeyatts AS indnkeyatts, i.indnatts AS indnatts, (SELECT pg_catalog.array_agg(attnum ORDER BY attnum)   FROM pg_catalog.pg_attribute   WHERE attrelid = i.indexrelid AND     attstattarget >= 0) AS indstatcols, (SELECT pg_catalog.array_agg(attstattarget ORDER BY attnum)   FROM pg_catalog.pg_attribute   WHERE attrelid = i.indexrelid AND     attstattarget >= 0) AS indstatvals, i.indnullsnotdistinct FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_index i ON (src.tbloid = i.indrelid) JOIN pg_catalog.pg_class t ON (t.oid = i.indexrelid) JOIN pg_catalog.pg_class t2 ON (t2.oid = i.indrelid) LEFT JOIN pg_catalog.pg_constraint c ON (i.indrelid = c.conrelid AND i.indexrelid = c.conindid AND c.contype IN ('p','u','x')) LEFT JOIN pg_catalog.pg_inherits inh ON (inh.inhrelid = indexrelid) WHERE (i.indisvalid OR t2.relkind = 'p') AND i.indisready ORDER BY i.indrelid, indexname
--- simple in a block
SELECT tableoid, oid, stxname, stxnamespace, stxowner, stxrelid, stxstattarget FROM pg_catalog.pg_statistic_ext
--- simple in a block
SELECT c.tableoid, c.oid, conrelid, conname, confrelid, conindid, pg_catalog.pg_get_constraintdef(c.oid) AS condef
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_constraint c ON (src.tbloid = c.conrelid)
WHERE contype = 'f' AND conparentid = 0 ORDER BY conrelid, conname
--- simple in a block
SELECT t.tgrelid, t.tgname, t.tgfoid::pg_catalog.regproc AS tgfname, pg_catalog.pg_get_triggerdef(t.oid, false) AS tgdef, t.tgenabled, t.tableoid, t.oid, t.tgparentid <> 0 AS tgispartition
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_trigger t ON (src.tbloid = t.tgrelid) LEFT JOIN pg_catalog.pg_trigger u ON (u.oid = t.tgparentid) WHERE ((NOT t.tgisinternal AND t.tgparentid = 0) OR t.tgenabled != u.tgenabled) ORDER BY t.tgrelid, t.tgname
--- simple in a block {"differs": "rows of pg_rewrite"}
SELECT tableoid, oid, rulename, ev_class AS ruletable, ev_type, is_instead, ev_enabled FROM pg_rewrite ORDER BY oid
--- simple in a block
SELECT pol.oid, pol.tableoid, pol.polrelid, pol.polname, pol.polcmd, pol.polpermissive, CASE WHEN pol.polroles = '{0}' THEN NULL ELSE    pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_ident(rolname) from pg_catalog.pg_roles WHERE oid = ANY(pol.polroles)), ', ') END AS polroles, pg_catalog.pg_get_expr(pol.polqual, pol.polrelid) AS polqual, pg_catalog.pg_get_expr(pol.polwithcheck, pol.polrelid) AS polwithcheck FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧,⟦class public.Mixed Case⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_policy pol ON (src.tbloid = pol.polrelid)
--- simple in a block
SELECT p.tableoid, p.oid, p.pubname, p.pubowner, p.puballtables, p.pubinsert, p.pubupdate, p.pubdelete, p.pubtruncate, p.pubviaroot FROM pg_publication p
--- simple in a block
SELECT tableoid, oid, prpubid, prrelid, pg_catalog.pg_get_expr(prqual, prrelid) AS prrelqual, (CASE
  WHEN pr.prattrs IS NOT NULL THEN
    (SELECT array_agg(attname)
       FROM
         pg_catalog.generate_series(0, pg_catalog.array_upper(pr.prattrs::pg_catalog.int2[], 1)) s,
         pg_catalog.pg_attribute
      WHERE attrelid = pr.prrelid AND attnum = prattrs[s])
  ELSE NULL END) prattrs FROM pg_catalog.pg_publication_rel pr
--- simple in a block
SELECT tableoid, oid, pnpubid, pnnspid FROM pg_catalog.pg_publication_namespace
--- simple in a block
SELECT s.tableoid, s.oid, s.subname,
 s.subowner,
 s.subconninfo, s.subslotname, s.subsynccommit,
 s.subpublications,
 s.subbinary,
 s.substream,
 s.subtwophasestate,
 s.subdisableonerr
FROM pg_subscription s
WHERE s.subdbid = (SELECT oid FROM pg_database
                   WHERE datname = current_database())
--- simple in a block {"differs": "rows of pg_depend"}
SELECT classid, objid, refclassid, refobjid, deptype FROM pg_depend WHERE deptype != 'p' AND deptype != 'e'
UNION ALL
SELECT 'pg_opfamily'::regclass AS classid, amopfamily AS objid, refclassid, refobjid, deptype FROM pg_depend d, pg_amop o WHERE deptype NOT IN ('p', 'e', 'i') AND classid = 'pg_amop'::regclass AND objid = o.oid AND NOT (refclassid = 'pg_opfamily'::regclass AND amopfamily = refobjid)
UNION ALL
SELECT 'pg_opfamily'::regclass AS classid, amprocfamily AS objid, refclassid, refobjid, deptype FROM pg_depend d, pg_amproc p WHERE deptype NOT IN ('p', 'e', 'i') AND classid = 'pg_amproc'::regclass AND objid = p.oid AND NOT (refclassid = 'pg_opfamily'::regclass AND amprocfamily = refobjid)
ORDER BY 1,2
--- simple in a block {"differs": "rows of pg_attribute"}
SELECT DISTINCT attrelid FROM pg_attribute WHERE attacl IS NOT NULL
--- simple in a block {"differs": "rows of pg_init_privs"}
SELECT objoid, classoid, objsubid, privtype, initprivs FROM pg_init_privs
--- simple in a block {"differs": "rows of pg_description"}
SELECT description, classoid, objoid, objsubid FROM pg_catalog.pg_description ORDER BY classoid, objoid, objsubid
--- simple in a block
SELECT label, provider, classoid, objoid, objsubid FROM pg_catalog.pg_seclabels ORDER BY classoid, objoid, objsubid
--- simple in a block
SELECT pg_catalog.current_schemas(false)
--- simple in a block
PREPARE dumpEnumType(pg_catalog.oid) AS
SELECT oid, enumlabel FROM pg_catalog.pg_enum WHERE enumtypid = $1 ORDER BY enumsortorder
--- simple in a block
EXECUTE dumpEnumType('⟦type public.mood⟧')
--- simple in a block
PREPARE dumpCompositeType(pg_catalog.oid) AS
SELECT a.attname, a.attnum, pg_catalog.format_type(a.atttypid, a.atttypmod) AS atttypdefn, a.attlen, a.attalign, a.attisdropped, CASE WHEN a.attcollation <> at.typcollation THEN a.attcollation ELSE 0 END AS attcollation FROM pg_catalog.pg_type ct JOIN pg_catalog.pg_attribute a ON a.attrelid = ct.typrelid LEFT JOIN pg_catalog.pg_type at ON at.oid = a.atttypid WHERE ct.oid = $1 ORDER BY a.attnum
--- simple in a block
EXECUTE dumpCompositeType('⟦type shop.address⟧')
--- simple in a block
PREPARE dumpDomain(pg_catalog.oid) AS
SELECT t.typnotnull, pg_catalog.format_type(t.typbasetype, t.typtypmod) AS typdefn, pg_catalog.pg_get_expr(t.typdefaultbin, 'pg_catalog.pg_type'::pg_catalog.regclass) AS typdefaultbin, t.typdefault, CASE WHEN t.typcollation <> u.typcollation THEN t.typcollation ELSE 0 END AS typcollation FROM pg_catalog.pg_type t LEFT JOIN pg_catalog.pg_type u ON (t.typbasetype = u.oid) WHERE t.oid = $1
--- simple in a block
EXECUTE dumpDomain('⟦type shop.price⟧')
--- simple in a block
PREPARE getColumnACLs(pg_catalog.oid) AS
SELECT at.attname, at.attacl, '{}' AS acldefault, pip.privtype, pip.initprivs FROM pg_catalog.pg_attribute at LEFT JOIN pg_catalog.pg_init_privs pip ON (at.attrelid = pip.objoid AND pip.classoid = 'pg_catalog.pg_class'::pg_catalog.regclass AND at.attnum = pip.objsubid) WHERE at.attrelid = $1 AND NOT at.attisdropped AND (at.attacl IS NOT NULL OR pip.initprivs IS NOT NULL) ORDER BY at.attnum
--- simple in a block {"differs": "rows of : 0, not 13: without ('oid', '{=r/sightline}', '{}', 'i', '{=r/sightline}')"}
EXECUTE getColumnACLs('6100')
--- simple in a block
SELECT pg_catalog.pg_get_viewdef('⟦class public.Happy⟧'::pg_catalog.oid) AS viewdef
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class public.people_id_seq⟧'::oid
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class shop.invoice_number⟧'::oid
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class shop.orders_id_seq⟧'::oid
--- simple in a block
SELECT pg_catalog.pg_get_viewdef('⟦class shop.sales⟧'::pg_catalog.oid) AS viewdef
--- simple {"startup": {"application_name": "pg_dump"}}
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SET DATESTYLE = ISO
--- simple
SET INTERVALSTYLE = POSTGRES
--- simple
SET extra_float_digits TO 3
--- simple
SET synchronize_seqscans TO off
--- simple
SET statement_timeout = 0
--- simple
SET lock_timeout = 0
--- simple
SET idle_in_transaction_session_timeout = 0
--- simple
SET row_security = off
--- simple
SELECT set_config(name, 'view, foreign-table', false) FROM pg_settings WHERE name = 'restrict_nonsystem_relation_kind'
--- simple
BEGIN
--- simple in a block
SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY
--- simple in a block
LOCK TABLE public.people IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE shop.products IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE shop.orders IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE "数据 仓库"."销售 ""额""" IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE public."Mixed Case" IN ACCESS SHARE MODE
--- simple in a block
PREPARE getDomainConstraints(pg_catalog.oid) AS
SELECT tableoid, oid, conname, pg_catalog.pg_get_constraintdef(oid) AS consrc, convalidated FROM pg_catalog.pg_constraint WHERE contypid = $1 ORDER BY conname
--- simple in a block
EXECUTE getDomainConstraints('⟦type shop.price⟧')
--- simple in a block
SELECT partrelid FROM pg_partitioned_table WHERE
(SELECT c.oid FROM pg_opclass c JOIN pg_am a ON c.opcmethod = a.oid
WHERE opcname = 'enum_ops' AND opcnamespace = 'pg_catalog'::regnamespace AND amname = 'hash') = ANY(partclass)
--- simple in a block
WITH RECURSIVE w AS ( SELECT d1.objid, d2.refobjid, c2.relkind AS refrelkind FROM pg_depend d1 JOIN pg_class c1 ON c1.oid = d1.objid AND c1.relkind = 'm' JOIN pg_rewrite r1 ON r1.ev_class = d1.objid JOIN pg_depend d2 ON d2.classid = 'pg_rewrite'::regclass AND d2.objid = r1.oid AND d2.refobjid <> d1.objid JOIN pg_class c2 ON c2.oid = d2.refobjid AND c2.relkind IN ('m','v') WHERE d1.classid = 'pg_class'::regclass UNION SELECT w.objid, d3.refobjid, c3.relkind FROM w JOIN pg_rewrite r3 ON r3.ev_class = w.refobjid JOIN pg_depend d3 ON d3.classid = 'pg_rewrite'::regclass AND d3.objid = r3.oid AND d3.refobjid <> w.refobjid JOIN pg_class c3 ON c3.oid = d3.refobjid AND c3.relkind IN ('m','v') ) SELECT 'pg_class'::regclass::oid AS classid, objid, refobjid FROM w WHERE refrelkind = 'm'
--- simple in a block
SELECT oid, lomowner, lomacl, acldefault('L', lomowner) AS acldefault FROM pg_largeobject_metadata
--- simple in a block
SELECT last_value, is_called FROM public.people_id_seq
--- simple in a block
SELECT last_value, is_called FROM shop.invoice_number
--- simple in a block
SELECT last_value, is_called FROM shop.orders_id_seq
--- simple in a block
COPY public."Mixed Case" ("Id", a_very_long_column_name_that_has_exactly_sixty_three_characters) TO stdout;
--- simple in a block
COPY public.people (id, name, email, feels, born, height, tags, extra, made) TO stdout;
--- simple in a block
COPY shop.products (sku, region, title, cost, weight, stock, picture, active) TO stdout;
--- simple in a block
COPY shop.orders (id, person, sku, region, placed, total, note, ref, took) TO stdout;
--- simple in a block
COPY "数据 仓库"."销售 ""额""" ("编号", "Total.Amount", "select") TO stdout;
--- simple {"startup": {"application_name": "pg_dump"}}
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SET DATESTYLE = ISO
--- simple
SET INTERVALSTYLE = POSTGRES
--- simple
SET extra_float_digits TO 3
--- simple
SET synchronize_seqscans TO off
--- simple
SET statement_timeout = 0
--- simple
SET lock_timeout = 0
--- simple
SET idle_in_transaction_session_timeout = 0
--- simple
SET row_security = off
--- simple
SELECT set_config(name, 'view, foreign-table', false) FROM pg_settings WHERE name = 'restrict_nonsystem_relation_kind'
--- simple
BEGIN
--- simple in a block
SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY
--- simple in a block
RESET search_path
--- simple in a block
SELECT c.oid
FROM pg_catalog.pg_class c
     LEFT JOIN pg_catalog.pg_namespace n
     ON n.oid OPERATOR(pg_catalog.=) c.relnamespace
WHERE c.relkind OPERATOR(pg_catalog.=) ANY
    (array['r', 'S', 'v', 'm', 'f', 'p'])
  AND c.relname OPERATOR(pg_catalog.~) '^(people)$' COLLATE pg_catalog.default
  AND pg_catalog.pg_table_is_visible(c.oid)

--- simple in a block
SELECT pg_catalog.set_config('search_path', '', false);
--- simple in a block
LOCK TABLE public.people IN ACCESS SHARE MODE
--- simple in a block
SELECT
a.attrelid,
a.attnum,
a.attname,
a.atttypmod,
a.attstattarget,
a.attstorage,
t.typstorage,
a.attnotnull,
a.atthasdef,
a.attisdropped,
a.attlen,
a.attalign,
a.attislocal,
pg_catalog.format_type(t.oid, a.atttypmod) AS atttypname,
array_to_string(a.attoptions, ', ') AS attoptions,
CASE WHEN a.attcollation <> t.typcollation THEN a.attcollation ELSE 0 END AS attcollation,
pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_ident(option_name) || ' ' || pg_catalog.quote_literal(option_value) FROM pg_catalog.pg_options_to_table(attfdwoptions) ORDER BY option_name), E',
    ') AS attfdwoptions,
a.attcompression AS attcompression,
a.attidentity,
CASE WHEN a.atthasmissing AND NOT a.attisdropped THEN a.attmissingval ELSE null END AS attmissingval,
a.attgenerated
FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_attribute a ON (src.tbloid = a.attrelid) LEFT JOIN pg_catalog.pg_type t ON (a.atttypid = t.oid)
WHERE a.attnum > 0::pg_catalog.int2
ORDER BY a.attrelid, a.attnum
--- simple in a block
SELECT a.tableoid, a.oid, adrelid, adnum, pg_catalog.pg_get_expr(adbin, adrelid) AS adsrc
FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_attrdef a ON (src.tbloid = a.adrelid)
ORDER BY a.adrelid, a.adnum
--- simple in a block
SELECT t.tableoid, t.oid, i.indrelid, t.relname AS indexname, pg_catalog.pg_get_indexdef(i.indexrelid) AS indexdef, i.indkey, i.indisclustered, c.contype, c.conname, c.condeferrable, c.condeferred, c.tableoid AS contableoid, c.oid AS conoid, pg_catalog.pg_get_constraintdef(c.oid, false) AS condef, (SELECT spcname FROM pg_catalog.pg_tablespace s WHERE s.oid = t.reltablespace) AS tablespace, t.reloptions AS indreloptions, i.indisreplident, inh.inhparent AS parentidx, i.indnkeyatts AS indnkeyatts, i.indnatts AS indnatts, (SELECT pg_catalog.array_agg(attnum ORDER BY attnum)   FROM pg_catalog.pg_attribute   WHERE attrelid = i.indexrelid AND     attstattarget >= 0) AS indstatcols, (SELECT pg_catalog.array_agg(attstattarget ORDER BY attnum)   FROM pg_catalog.pg_attribute   WHERE attrelid = i.indexrelid AND     attstattarget >= 0) AS indstatvals, i.indnullsnotdistinct FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_index i ON (src.tbloid = i.indrelid) JOIN pg_catalog.pg_class t ON (t.oid = i.indexrelid) JOIN pg_catalog.pg_class t2 ON (t2.oid = i.indrelid) LEFT JOIN pg_catalog.pg_constraint c ON (i.indrelid = c.conrelid AND i.indexrelid = c.conindid AND c.contype IN ('p','u','x')) LEFT JOIN pg_catalog.pg_inherits inh ON (inh.inhrelid = indexrelid) WHERE (i.indisvalid OR t2.relkind = 'p') AND i.indisready ORDER BY i.indrelid, indexname
--- simple in a block
SELECT c.tableoid, c.oid, conrelid, conname, confrelid, conindid, pg_catalog.pg_get_constraintdef(c.oid) AS condef
FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_constraint c ON (src.tbloid = c.conrelid)
WHERE contype = 'f' AND conparentid = 0 ORDER BY conrelid, conname
--- simple in a block
SELECT t.tgrelid, t.tgname, t.tgfoid::pg_catalog.regproc AS tgfname, pg_catalog.pg_get_triggerdef(t.oid, false) AS tgdef, t.tgenabled, t.tableoid, t.oid, t.tgparentid <> 0 AS tgispartition
FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_trigger t ON (src.tbloid = t.tgrelid) LEFT JOIN pg_catalog.pg_trigger u ON (u.oid = t.tgparentid) WHERE ((NOT t.tgisinternal AND t.tgparentid = 0) OR t.tgenabled != u.tgenabled) ORDER BY t.tgrelid, t.tgname
--- simple in a block
SELECT pol.oid, pol.tableoid, pol.polrelid, pol.polname, pol.polcmd, pol.polpermissive, CASE WHEN pol.polroles = '{0}' THEN NULL ELSE    pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_ident(rolname) from pg_catalog.pg_roles WHERE oid = ANY(pol.polroles)), ', ') END AS polroles, pg_catalog.pg_get_expr(pol.polqual, pol.polrelid) AS polqual, pg_catalog.pg_get_expr(pol.polwithcheck, pol.polrelid) AS polwithcheck FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_policy pol ON (src.tbloid = pol.polrelid)
--- simple in a block
DECLARE _pg_dump_cursor CURSOR FOR SELECT id, name, email, feels, born, height, tags, extra, made FROM ONLY public.people
--- simple in a block
FETCH 100 FROM _pg_dump_cursor
--- simple in a block
FETCH 100 FROM _pg_dump_cursor
--- simple in a block
CLOSE _pg_dump_cursor
--- simple {"startup": {"application_name": "psql"}}
CREATE DATABASE restored
--- simple {"startup": {"application_name": "pg_dump"}}
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SELECT pg_catalog.pg_is_in_recovery()
--- simple
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SET DATESTYLE = ISO
--- simple
SET INTERVALSTYLE = POSTGRES
--- simple
SET extra_float_digits TO 3
--- simple
SET synchronize_seqscans TO off
--- simple
SET statement_timeout = 0
--- simple
SET lock_timeout = 0
--- simple
SET idle_in_transaction_session_timeout = 0
--- simple
SET row_security = off
--- simple
SELECT set_config(name, 'view, foreign-table', false) FROM pg_settings WHERE name = 'restrict_nonsystem_relation_kind'
--- simple
BEGIN
--- simple in a block
SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY
--- simple in a block
SELECT oid, rolname FROM pg_catalog.pg_roles ORDER BY 1
--- simple in a block
SELECT x.tableoid, x.oid, x.extname, n.nspname, x.extrelocatable, x.extversion, x.extconfig, x.extcondition FROM pg_extension x JOIN pg_namespace n ON n.oid = x.extnamespace
--- simple in a block {"differs": "rows of pg_depend"}
SELECT classid, objid, refobjid FROM pg_depend WHERE refclassid = 'pg_extension'::regclass AND deptype = 'e' ORDER BY 3
--- simple in a block
SELECT n.tableoid, n.oid, n.nspname, n.nspowner, n.nspacl, acldefault('n', n.nspowner) AS acldefault FROM pg_namespace n
--- simple in a block {"differs": "rows of pg_am pg_class pg_depend pg_foreign_table pg_tablespace"}
SELECT c.tableoid, c.oid, c.relname, c.relnamespace, c.relkind, c.reltype, c.relowner, c.relchecks, c.relhasindex, c.relhasrules, c.relpages, c.relhastriggers, c.relpersistence, c.reloftype, c.relacl, acldefault(CASE WHEN c.relkind = 'S' THEN 's'::"char" ELSE 'r'::"char" END, c.relowner) AS acldefault, CASE WHEN c.relkind = 'f' THEN (SELECT ftserver FROM pg_catalog.pg_foreign_table WHERE ftrelid = c.oid) ELSE 0 END AS foreignserver, c.relfrozenxid, tc.relfrozenxid AS tfrozenxid, tc.oid AS toid, tc.relpages AS toastpages, tc.reloptions AS toast_reloptions, d.refobjid AS owning_tab, d.refobjsubid AS owning_col, tsp.spcname AS reltablespace, false AS relhasoids, c.relispopulated, c.relreplident, c.relrowsecurity, c.relforcerowsecurity, c.relminmxid, tc.relminmxid AS tminmxid, array_remove(array_remove(c.reloptions,'check_option=local'),'check_option=cascaded') AS reloptions, CASE WHEN 'check_option=local' = ANY (c.reloptions) THEN 'LOCAL'::text WHEN 'check_option=cascaded' = ANY (c.reloptions) THEN 'CASCADED'::text ELSE NULL END AS checkoption, am.amname, (d.deptype = 'i') IS TRUE AS is_identity_sequence, c.relispartition AS ispartition 
FROM pg_class c
LEFT JOIN pg_depend d ON (c.relkind = 'S' AND d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.objsubid = 0 AND d.refclassid = 'pg_class'::regclass AND d.deptype IN ('a', 'i'))
LEFT JOIN pg_tablespace tsp ON (tsp.oid = c.reltablespace)
LEFT JOIN pg_am am ON (c.relam = am.oid)
LEFT JOIN pg_class tc ON (c.reltoastrelid = tc.oid AND tc.relkind = 't' AND c.relkind <> 'p')
WHERE c.relkind IN ('r', 'S', 'v', 'c', 'm', 'f', 'p')
ORDER BY c.oid
--- simple in a block
LOCK TABLE public.people IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE shop.products IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE shop.orders IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE "数据 仓库"."销售 ""额""" IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE public."Mixed Case" IN ACCESS SHARE MODE
--- simple in a block {"differs": "rows of pg_cast pg_depend pg_init_privs pg_namespace pg_proc pg_transform pip.initprivs"}
SELECT p.tableoid, p.oid, p.proname, p.prolang, p.pronargs, p.proargtypes, p.prorettype, p.proacl, acldefault('f', p.proowner) AS acldefault, p.pronamespace, p.proowner FROM pg_proc p LEFT JOIN pg_init_privs pip ON (p.oid = pip.objoid AND pip.classoid = 'pg_proc'::regclass AND pip.objsubid = 0) WHERE p.prokind <> 'a'
  AND NOT EXISTS (SELECT 1 FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'i')
  AND (
  pronamespace != (SELECT oid FROM pg_namespace WHERE nspname = 'pg_catalog')
  OR EXISTS (SELECT 1 FROM pg_cast
  WHERE pg_cast.oid > 16383 
  AND p.oid = pg_cast.castfunc)
  OR EXISTS (SELECT 1 FROM pg_transform
  WHERE pg_transform.oid > 16383 AND 
  (p.oid = pg_transform.trffromsql
  OR p.oid = pg_transform.trftosql))
  OR p.proacl IS DISTINCT FROM pip.initprivs)
--- simple in a block
SELECT tableoid, oid, typname, typnamespace, typacl, acldefault('T', typowner) AS acldefault, typowner, typelem, typrelid, CASE WHEN typrelid = 0 THEN ' '::"char" ELSE (SELECT relkind FROM pg_class WHERE oid = typrelid) END AS typrelkind, typtype, typisdefined, typname[0] = '_' AND typelem != 0 AND (SELECT typarray FROM pg_type te WHERE oid = pg_type.typelem) = oid AS isarray FROM pg_type
--- simple in a block
PREPARE getDomainConstraints(pg_catalog.oid) AS
SELECT tableoid, oid, conname, pg_catalog.pg_get_constraintdef(oid) AS consrc, convalidated FROM pg_catalog.pg_constraint WHERE contypid = $1 ORDER BY conname
--- simple in a block
EXECUTE getDomainConstraints('⟦type shop.price⟧')
--- simple in a block
SELECT tableoid, oid, lanname, lanpltrusted, lanplcallfoid, laninline, lanvalidator, lanacl, acldefault('l', lanowner) AS acldefault, lanowner FROM pg_language WHERE lanispl ORDER BY oid
--- simple in a block
SELECT p.tableoid, p.oid, p.proname AS aggname, p.pronamespace AS aggnamespace, p.pronargs, p.proargtypes, p.proowner, p.proacl AS aggacl, acldefault('f', p.proowner) AS acldefault FROM pg_proc p LEFT JOIN pg_init_privs pip ON (p.oid = pip.objoid AND pip.classoid = 'pg_proc'::regclass AND pip.objsubid = 0) WHERE p.prokind = 'a' AND (p.pronamespace != (SELECT oid FROM pg_namespace WHERE nspname = 'pg_catalog') OR p.proacl IS DISTINCT FROM pip.initprivs)
--- simple in a block
SELECT tableoid, oid, oprname, oprnamespace, oprowner, oprkind, oprleft, oprright, oprcode::oid AS oprcode FROM pg_operator
--- simple in a block
SELECT tableoid, oid, amname, amtype, amhandler::pg_catalog.regproc AS amhandler FROM pg_am
--- simple in a block
SELECT tableoid, oid, opcmethod, opcname, opcnamespace, opcowner FROM pg_opclass
--- simple in a block
SELECT tableoid, oid, opfmethod, opfname, opfnamespace, opfowner FROM pg_opfamily
--- simple in a block
SELECT tableoid, oid, prsname, prsnamespace, prsstart::oid, prstoken::oid, prsend::oid, prsheadline::oid, prslextype::oid FROM pg_ts_parser
--- simple in a block
SELECT tableoid, oid, tmplname, tmplnamespace, tmplinit::oid, tmpllexize::oid FROM pg_ts_template
--- simple in a block
SELECT tableoid, oid, dictname, dictnamespace, dictowner, dicttemplate, dictinitoption FROM pg_ts_dict
--- simple in a block
SELECT tableoid, oid, cfgname, cfgnamespace, cfgowner, cfgparser FROM pg_ts_config
--- simple in a block
SELECT tableoid, oid, fdwname, fdwowner, fdwhandler::pg_catalog.regproc, fdwvalidator::pg_catalog.regproc, fdwacl, acldefault('F', fdwowner) AS acldefault, array_to_string(ARRAY(SELECT quote_ident(option_name) || ' ' || quote_literal(option_value) FROM pg_options_to_table(fdwoptions) ORDER BY option_name), E',
    ') AS fdwoptions FROM pg_foreign_data_wrapper
--- simple in a block
SELECT tableoid, oid, srvname, srvowner, srvfdw, srvtype, srvversion, srvacl, acldefault('S', srvowner) AS acldefault, array_to_string(ARRAY(SELECT quote_ident(option_name) || ' ' || quote_literal(option_value) FROM pg_options_to_table(srvoptions) ORDER BY option_name), E',
    ') AS srvoptions FROM pg_foreign_server
--- simple in a block
SELECT oid, tableoid, defaclrole, defaclnamespace, defaclobjtype, defaclacl, CASE WHEN defaclnamespace = 0 THEN acldefault(CASE WHEN defaclobjtype = 'S' THEN 's'::"char" ELSE defaclobjtype END, defaclrole) ELSE '{}' END AS acldefault FROM pg_default_acl
--- simple in a block {"differs": "rows of pg_collation"}
SELECT tableoid, oid, collname, collnamespace, collowner, collencoding FROM pg_collation
--- simple in a block
SELECT tableoid, oid, conname, connamespace, conowner FROM pg_conversion
--- simple in a block
SELECT tableoid, oid, castsource, casttarget, castfunc, castcontext, castmethod FROM pg_cast c WHERE NOT EXISTS ( SELECT 1 FROM pg_range r WHERE c.castsource = r.rngtypid AND c.casttarget = r.rngmultitypid ) ORDER BY 3,4
--- simple in a block
SELECT tableoid, oid, trftype, trflang, trffromsql::oid, trftosql::oid FROM pg_transform ORDER BY 3,4
--- simple in a block
SELECT inhrelid, inhparent FROM pg_inherits
--- simple in a block
SELECT e.tableoid, e.oid, evtname, evtenabled, evtevent, evtowner, array_to_string(array(select quote_literal(x)  from unnest(evttags) as t(x)), ', ') as evttags, e.evtfoid::regproc as evtfname FROM pg_event_trigger e ORDER BY e.oid
--- simple in a block
SELECT conrelid, confrelid FROM pg_constraint JOIN pg_depend ON (objid = confrelid) WHERE contype = 'f' AND refclassid = 'pg_extension'::regclass AND classid = 'pg_class'::regclass;
--- simple in a block
SELECT
a.attrelid,
a.attnum,
a.attname,
a.atttypmod,
a.attstattarget,
a.attstorage,
t.typstorage,
a.attnotnull,
a.atthasdef,
a.attisdropped,
a.attlen,
a.attalign,
a.attislocal,
pg_catalog.format_type(t.oid, a.atttypmod) AS atttypname,
array_to_string(a.attoptions, ', ') AS attoptions,
CASE WHEN a.attcollation <> t.typcollation THEN a.attcollation ELSE 0 END AS attcollation,
pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_ident(option_name) || ' ' || pg_catalog.quote_literal(option_value) FROM pg_catalog.pg_options_to_table(attfdwoptions) ORDER BY option_name), E',
    ') AS attfdwoptions,
a.attcompression AS attcompression,
a.attidentity,
CASE WHEN a.atthasmissing AND NOT a.attisdropped THEN a.attmissingval ELSE null END AS attmissingval,
a.attgenerated
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧,⟦class public.Mixed Case⟧,⟦class shop.sales⟧,⟦class public.Happy⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_attribute a ON (src.tbloid = a.attrelid) LEFT JOIN pg_catalog.pg_type t ON (a.atttypid = t.oid)
WHERE a.attnum > 0::pg_catalog.int2
ORDER BY a.attrelid, a.attnum
--- simple in a block
SELECT a.tableoid, a.oid, adrelid, adnum, pg_catalog.pg_get_expr(adbin, adrelid) AS adsrc
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_attrdef a ON (src.tbloid = a.adrelid)
ORDER BY a.adrelid, a.adnum
--- simple in a block
SELECT c.tableoid, c.oid, conrelid, conname, pg_catalog.pg_get_constraintdef(c.oid) AS consrc, conislocal, convalidated FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_constraint c ON (src.tbloid = c.conrelid)
WHERE contype = 'c' ORDER BY c.conrelid, c.conname
--- simple in a block
SELECT partrelid FROM pg_partitioned_table WHERE
(SELECT c.oid FROM pg_opclass c JOIN pg_am a ON c.opcmethod = a.oid
WHERE opcname = 'enum_ops' AND opcnamespace = 'pg_catalog'::regnamespace AND amname = 'hash') = ANY(partclass)
--- simple in a block
SELECT t.tableoid, t.oid, i.indrelid, t.relname AS indexname, pg_catalog.pg_get_indexdef(i.indexrelid) AS indexdef, i.indkey, i.indisclustered, c.contype, c.conname, c.condeferrable, c.condeferred, c.tableoid AS contableoid, c.oid AS conoid, pg_catalog.pg_get_constraintdef(c.oid, false) AS condef, (SELECT spcname FROM pg_catalog.pg_tablespace s WHERE s.oid = t.reltablespace) AS tablespace, t.reloptions AS indreloptions, i.indisreplident, inh.inhparent AS parentidx, i.indnkeyatts AS indnkeyatts, i.indnatts AS indnatts, (SELECT pg_catalog.array_agg(attnum ORDER BY attnum)   FROM pg_catalog.pg_attribute   WHERE attrelid = i.indexrelid AND     attstattarget >= 0) AS indstatcols, (SELECT pg_catalog.array_agg(attstattarget ORDER BY attnum)   FROM pg_catalog.pg_attribute   WHERE attrelid = i.indexrelid AND     attstattarget >= 0) AS indstatvals, i.indnullsnotdistinct FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_index i ON (src.tbloid = i.indrelid) JOIN pg_catalog.pg_class t ON (t.oid = i.indexrelid) JOIN pg_catalog.pg_class t2 ON (t2.oid = i.indrelid) LEFT JOIN pg_catalog.pg_constraint c ON (i.indrelid = c.conrelid AND i.indexrelid = c.conindid AND c.contype IN ('p','u','x')) LEFT JOIN pg_catalog.pg_inherits inh ON (inh.inhrelid = indexrelid) WHERE (i.indisvalid OR t2.relkind = 'p') AND i.indisready ORDER BY i.indrelid, indexname
--- simple in a block
SELECT tableoid, oid, stxname, stxnamespace, stxowner, stxrelid, stxstattarget FROM pg_catalog.pg_statistic_ext
--- simple in a block
SELECT c.tableoid, c.oid, conrelid, conname, confrelid, conindid, pg_catalog.pg_get_constraintdef(c.oid) AS condef
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_constraint c ON (src.tbloid = c.conrelid)
WHERE contype = 'f' AND conparentid = 0 ORDER BY conrelid, conname
--- simple in a block
SELECT t.tgrelid, t.tgname, t.tgfoid::pg_catalog.regproc AS tgfname, pg_catalog.pg_get_triggerdef(t.oid, false) AS tgdef, t.tgenabled, t.tableoid, t.oid, t.tgparentid <> 0 AS tgispartition
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_trigger t ON (src.tbloid = t.tgrelid) LEFT JOIN pg_catalog.pg_trigger u ON (u.oid = t.tgparentid) WHERE ((NOT t.tgisinternal AND t.tgparentid = 0) OR t.tgenabled != u.tgenabled) ORDER BY t.tgrelid, t.tgname
--- simple in a block {"differs": "rows of pg_rewrite"}
SELECT tableoid, oid, rulename, ev_class AS ruletable, ev_type, is_instead, ev_enabled FROM pg_rewrite ORDER BY oid
--- simple in a block
SELECT pol.oid, pol.tableoid, pol.polrelid, pol.polname, pol.polcmd, pol.polpermissive, CASE WHEN pol.polroles = '{0}' THEN NULL ELSE    pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_ident(rolname) from pg_catalog.pg_roles WHERE oid = ANY(pol.polroles)), ', ') END AS polroles, pg_catalog.pg_get_expr(pol.polqual, pol.polrelid) AS polqual, pg_catalog.pg_get_expr(pol.polwithcheck, pol.polrelid) AS polwithcheck FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧,⟦class public.Mixed Case⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_policy pol ON (src.tbloid = pol.polrelid)
--- simple in a block
SELECT p.tableoid, p.oid, p.pubname, p.pubowner, p.puballtables, p.pubinsert, p.pubupdate, p.pubdelete, p.pubtruncate, p.pubviaroot FROM pg_publication p
--- simple in a block
SELECT tableoid, oid, prpubid, prrelid, pg_catalog.pg_get_expr(prqual, prrelid) AS prrelqual, (CASE
  WHEN pr.prattrs IS NOT NULL THEN
    (SELECT array_agg(attname)
       FROM
         pg_catalog.generate_series(0, pg_catalog.array_upper(pr.prattrs::pg_catalog.int2[], 1)) s,
         pg_catalog.pg_attribute
      WHERE attrelid = pr.prrelid AND attnum = prattrs[s])
  ELSE NULL END) prattrs FROM pg_catalog.pg_publication_rel pr
--- simple in a block
SELECT tableoid, oid, pnpubid, pnnspid FROM pg_catalog.pg_publication_namespace
--- simple in a block
SELECT s.tableoid, s.oid, s.subname,
 s.subowner,
 s.subconninfo, s.subslotname, s.subsynccommit,
 s.subpublications,
 s.subbinary,
 s.substream,
 s.subtwophasestate,
 s.subdisableonerr
FROM pg_subscription s
WHERE s.subdbid = (SELECT oid FROM pg_database
                   WHERE datname = current_database())
--- simple in a block
WITH RECURSIVE w AS ( SELECT d1.objid, d2.refobjid, c2.relkind AS refrelkind FROM pg_depend d1 JOIN pg_class c1 ON c1.oid = d1.objid AND c1.relkind = 'm' JOIN pg_rewrite r1 ON r1.ev_class = d1.objid JOIN pg_depend d2 ON d2.classid = 'pg_rewrite'::regclass AND d2.objid = r1.oid AND d2.refobjid <> d1.objid JOIN pg_class c2 ON c2.oid = d2.refobjid AND c2.relkind IN ('m','v') WHERE d1.classid = 'pg_class'::regclass UNION SELECT w.objid, d3.refobjid, c3.relkind FROM w JOIN pg_rewrite r3 ON r3.ev_class = w.refobjid JOIN pg_depend d3 ON d3.classid = 'pg_rewrite'::regclass AND d3.objid = r3.oid AND d3.refobjid <> w.refobjid JOIN pg_class c3 ON c3.oid = d3.refobjid AND c3.relkind IN ('m','v') ) SELECT 'pg_class'::regclass::oid AS classid, objid, refobjid FROM w WHERE refrelkind = 'm'
--- simple in a block
SELECT oid, lomowner, lomacl, acldefault('L', lomowner) AS acldefault FROM pg_largeobject_metadata
--- simple in a block {"differs": "rows of pg_depend"}
SELECT classid, objid, refclassid, refobjid, deptype FROM pg_depend WHERE deptype != 'p' AND deptype != 'e'
UNION ALL
SELECT 'pg_opfamily'::regclass AS classid, amopfamily AS objid, refclassid, refobjid, deptype FROM pg_depend d, pg_amop o WHERE deptype NOT IN ('p', 'e', 'i') AND classid = 'pg_amop'::regclass AND objid = o.oid AND NOT (refclassid = 'pg_opfamily'::regclass AND amopfamily = refobjid)
UNION ALL
SELECT 'pg_opfamily'::regclass AS classid, amprocfamily AS objid, refclassid, refobjid, deptype FROM pg_depend d, pg_amproc p WHERE deptype NOT IN ('p', 'e', 'i') AND classid = 'pg_amproc'::regclass AND objid = p.oid AND NOT (refclassid = 'pg_opfamily'::regclass AND amprocfamily = refobjid)
ORDER BY 1,2
--- simple in a block {"differs": "rows of pg_attribute"}
SELECT DISTINCT attrelid FROM pg_attribute WHERE attacl IS NOT NULL
--- simple in a block {"differs": "rows of pg_init_privs"}
SELECT objoid, classoid, objsubid, privtype, initprivs FROM pg_init_privs
--- simple in a block {"differs": "rows of pg_description"}
SELECT description, classoid, objoid, objsubid FROM pg_catalog.pg_description ORDER BY classoid, objoid, objsubid
--- simple in a block
SELECT label, provider, classoid, objoid, objsubid FROM pg_catalog.pg_seclabels ORDER BY classoid, objoid, objsubid
--- simple in a block
SELECT pg_catalog.current_schemas(false)
--- simple in a block
PREPARE dumpEnumType(pg_catalog.oid) AS
SELECT oid, enumlabel FROM pg_catalog.pg_enum WHERE enumtypid = $1 ORDER BY enumsortorder
--- simple in a block
EXECUTE dumpEnumType('⟦type public.mood⟧')
--- simple in a block
PREPARE dumpCompositeType(pg_catalog.oid) AS
SELECT a.attname, a.attnum, pg_catalog.format_type(a.atttypid, a.atttypmod) AS atttypdefn, a.attlen, a.attalign, a.attisdropped, CASE WHEN a.attcollation <> at.typcollation THEN a.attcollation ELSE 0 END AS attcollation FROM pg_catalog.pg_type ct JOIN pg_catalog.pg_attribute a ON a.attrelid = ct.typrelid LEFT JOIN pg_catalog.pg_type at ON at.oid = a.atttypid WHERE ct.oid = $1 ORDER BY a.attnum
--- simple in a block
EXECUTE dumpCompositeType('⟦type shop.address⟧')
--- simple in a block
PREPARE dumpDomain(pg_catalog.oid) AS
SELECT t.typnotnull, pg_catalog.format_type(t.typbasetype, t.typtypmod) AS typdefn, pg_catalog.pg_get_expr(t.typdefaultbin, 'pg_catalog.pg_type'::pg_catalog.regclass) AS typdefaultbin, t.typdefault, CASE WHEN t.typcollation <> u.typcollation THEN t.typcollation ELSE 0 END AS typcollation FROM pg_catalog.pg_type t LEFT JOIN pg_catalog.pg_type u ON (t.typbasetype = u.oid) WHERE t.oid = $1
--- simple in a block
EXECUTE dumpDomain('⟦type shop.price⟧')
--- simple in a block
PREPARE getColumnACLs(pg_catalog.oid) AS
SELECT at.attname, at.attacl, '{}' AS acldefault, pip.privtype, pip.initprivs FROM pg_catalog.pg_attribute at LEFT JOIN pg_catalog.pg_init_privs pip ON (at.attrelid = pip.objoid AND pip.classoid = 'pg_catalog.pg_class'::pg_catalog.regclass AND at.attnum = pip.objsubid) WHERE at.attrelid = $1 AND NOT at.attisdropped AND (at.attacl IS NOT NULL OR pip.initprivs IS NOT NULL) ORDER BY at.attnum
--- simple in a block {"differs": "rows of : 0, not 13: without ('oid', '{=r/sightline}', '{}', 'i', '{=r/sightline}')"}
EXECUTE getColumnACLs('6100')
--- simple in a block
SELECT pg_catalog.pg_get_viewdef('⟦class public.Happy⟧'::pg_catalog.oid) AS viewdef
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class public.people_id_seq⟧'::oid
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class shop.invoice_number⟧'::oid
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class shop.orders_id_seq⟧'::oid
--- simple in a block
SELECT pg_catalog.pg_get_viewdef('⟦class shop.sales⟧'::pg_catalog.oid) AS viewdef
--- simple in a block
SELECT last_value, is_called FROM public.people_id_seq
--- simple in a block
SELECT last_value, is_called FROM shop.invoice_number
--- simple in a block
SELECT last_value, is_called FROM shop.orders_id_seq
--- simple in a block
COPY public."Mixed Case" ("Id", a_very_long_column_name_that_has_exactly_sixty_three_characters) TO stdout;
--- simple in a block
COPY public.people (id, name, email, feels, born, height, tags, extra, made) TO stdout;
--- simple in a block
COPY shop.orders (id, person, sku, region, placed, total, note, ref, took) TO stdout;
--- simple in a block
COPY shop.products (sku, region, title, cost, weight, stock, picture, active) TO stdout;
--- simple in a block
COPY "数据 仓库"."销售 ""额""" ("编号", "Total.Amount", "select") TO stdout;
--- simple {"startup": {"database": "restored", "application_name": "psql"}}
SET statement_timeout = 0;
--- simple
SET lock_timeout = 0;
--- simple
SET idle_in_transaction_session_timeout = 0;
--- simple
SET client_encoding = 'UTF8';
--- simple
SET standard_conforming_strings = on;
--- simple
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SET check_function_bodies = false;
--- simple
SET xmloption = content;
--- simple
SET client_min_messages = warning;
--- simple
SET row_security = off;
--- simple
CREATE SCHEMA shop;
--- simple
ALTER SCHEMA shop OWNER TO sightline;
--- simple
COMMENT ON SCHEMA shop IS 'what is sold';
--- simple
CREATE SCHEMA "数据 仓库";
--- simple
ALTER SCHEMA "数据 仓库" OWNER TO sightline;
--- simple
CREATE TYPE public.mood AS ENUM (
    'sad',
    'ok',
    'happy'
);
--- simple
ALTER TYPE public.mood OWNER TO sightline;
--- simple
CREATE TYPE shop.address AS (
	street text,
	zip character varying(10)
);
--- simple
ALTER TYPE shop.address OWNER TO sightline;
--- simple
CREATE DOMAIN shop.price AS numeric(10,2)
	CONSTRAINT price_check CHECK ((VALUE >= (0)::numeric));
--- simple
ALTER DOMAIN shop.price OWNER TO sightline;
--- simple
SET default_tablespace = '';
--- simple
SET default_table_access_method = heap;
--- simple
CREATE TABLE public.people (
    id integer NOT NULL,
    name character varying(80) NOT NULL,
    email text,
    feels public.mood DEFAULT 'ok'::public.mood,
    born date,
    height real,
    tags text[],
    extra jsonb,
    made timestamp with time zone DEFAULT now(),
    CONSTRAINT people_height_check CHECK ((height > (0)::double precision))
);
--- simple
ALTER TABLE public.people OWNER TO sightline;
--- simple
COMMENT ON TABLE public.people IS 'who buys';
--- simple
COMMENT ON COLUMN public.people.name IS 'as written on the envelope';
--- simple
CREATE VIEW public."Happy" AS
 SELECT people.id,
    people.name
   FROM public.people
  WHERE (people.feels = 'happy'::public.mood);
--- simple
ALTER TABLE public."Happy" OWNER TO sightline;
--- simple
CREATE TABLE public."Mixed Case" (
    "Id" integer,
    a_very_long_column_name_that_has_exactly_sixty_three_characters text
);
--- simple
ALTER TABLE public."Mixed Case" OWNER TO sightline;
--- simple
ALTER TABLE public.people ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME public.people_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
--- simple
CREATE SEQUENCE shop.invoice_number
    START WITH 100
    INCREMENT BY 10
    MINVALUE 10
    MAXVALUE 100000
    CACHE 1;
--- simple
ALTER TABLE shop.invoice_number OWNER TO sightline;
--- simple
CREATE TABLE shop.orders (
    id bigint NOT NULL,
    person integer NOT NULL,
    sku character(8),
    region smallint,
    placed timestamp(3) without time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    total numeric(12,2),
    note text,
    ref uuid,
    took interval
);
--- simple
ALTER TABLE shop.orders OWNER TO sightline;
--- simple
CREATE SEQUENCE shop.orders_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
--- simple
ALTER TABLE shop.orders_id_seq OWNER TO sightline;
--- simple
ALTER SEQUENCE shop.orders_id_seq OWNED BY shop.orders.id;
--- simple
CREATE TABLE shop.products (
    sku character(8) NOT NULL,
    region smallint NOT NULL,
    title text DEFAULT 'no ''title'''::text NOT NULL,
    cost shop.price,
    weight double precision,
    stock bigint DEFAULT 0,
    picture bytea,
    active boolean DEFAULT true
);
--- simple
ALTER TABLE shop.products OWNER TO sightline;
--- simple
CREATE VIEW shop.sales AS
 SELECT o.id,
    p.name,
    o.total
   FROM (shop.orders o
     JOIN public.people p ON ((p.id = o.person)));
--- simple
ALTER TABLE shop.sales OWNER TO sightline;
--- simple
COMMENT ON VIEW shop.sales IS 'orders with names';
--- simple
CREATE TABLE "数据 仓库"."销售 ""额""" (
    "编号" integer NOT NULL,
    "Total.Amount" numeric,
    "select" text
);
--- simple
ALTER TABLE "数据 仓库"."销售 ""额""" OWNER TO sightline;
--- simple
COMMENT ON TABLE "数据 仓库"."销售 ""额""" IS '引号 '' 和 "';
--- simple
ALTER TABLE ONLY shop.orders ALTER COLUMN id SET DEFAULT nextval('shop.orders_id_seq'::regclass);
--- simple {"copied": "\\.\n"}
COPY public."Mixed Case" ("Id", a_very_long_column_name_that_has_exactly_sixty_three_characters) FROM stdin;
--- simple {"copied": "1\tAnn\tann@example.org\thappy\t1990-02-03\t1.7\t{a,\"b c\"}\t{\"a\": 1}\t2024-01-01 00:00:00+00\n2\tçè³\t\\N\tok\t1985-11-30\t1.6\t\\N\t\\N\t2024-01-02 00:00:00+00\n3\tO'Neil\to@example.org\tsad\t\\N\t\\N\t{}\t[]\t\\N\n\\.\n"}
COPY public.people (id, name, email, feels, born, height, tags, extra, made) FROM stdin;
--- simple {"copied": "1\t1\tA-1     \t1\t2024-01-31 10:00:00.5\t25.00\t\\N\t\\N\t\\N\n2\t2\tB-2     \t1\t2024-02-01 00:00:00\t7.00\tgift\t\\N\t\\N\n3\t1\t\\N\t\\N\t2024-02-29 23:59:59\t99.90\t\\N\t\\N\t\\N\n\\.\n"}
COPY shop.orders (id, person, sku, region, placed, total, note, ref, took) FROM stdin;
--- simple {"copied": "A-1     \t1\tAnchor\t12.50\t3.5\t4\t\\N\tt\nB-2     \t1\tBell\t7.00\t0.25\t0\t\\N\tt\n\\.\n"}
COPY shop.products (sku, region, title, cost, weight, stock, picture, active) FROM stdin;
--- simple {"copied": "1\t10.5\ta\n2\t\\N\tB\n\\.\n"}
COPY "数据 仓库"."销售 ""额""" ("编号", "Total.Amount", "select") FROM stdin;
--- simple
SELECT pg_catalog.setval('public.people_id_seq', 3, true);
--- simple
SELECT pg_catalog.setval('shop.invoice_number', 100, false);
--- simple
SELECT pg_catalog.setval('shop.orders_id_seq', 3, true);
--- simple
ALTER TABLE ONLY public.people
    ADD CONSTRAINT people_email_key UNIQUE (email);
--- simple
ALTER TABLE ONLY public.people
    ADD CONSTRAINT people_pkey PRIMARY KEY (id);
--- simple
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (id);
--- simple
ALTER TABLE ONLY shop.products
    ADD CONSTRAINT products_pkey PRIMARY KEY (sku, region);
--- simple
ALTER TABLE ONLY "数据 仓库"."销售 ""额"""
    ADD CONSTRAINT "销售 ""额""_pkey" PRIMARY KEY ("编号");
--- simple
CREATE UNIQUE INDEX people_lower ON public.people USING btree (lower((name)::text), born);
--- simple
CREATE INDEX orders_open ON shop.orders USING btree (person) WHERE (note IS NULL);
--- simple
CREATE INDEX orders_placed ON shop.orders USING btree (placed DESC NULLS LAST, total);
--- simple
COMMENT ON INDEX shop.orders_placed IS 'newest first';
--- simple
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_person_fkey FOREIGN KEY (person) REFERENCES public.people(id) ON DELETE CASCADE;
--- simple
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_product FOREIGN KEY (sku, region) REFERENCES shop.products(sku, region) ON UPDATE CASCADE;
--- simple
COMMENT ON CONSTRAINT orders_product ON shop.orders IS 'what was ordered';
--- simple {"startup": {"database": "restored", "application_name": "psql"}}
TABLE people ORDER BY id;
--- simple
TABLE shop.sales ORDER BY id;
--- simple
SELECT nextval('shop.orders_id_seq');
--- simple
SELECT indexdef FROM pg_indexes WHERE schemaname = 'shop' ORDER BY 1;
--- simple {"startup": {"application_name": "psql"}}
DROP DATABASE restored WITH (FORCE)
--- simple {"startup": {"application_name": "psql"}}
CREATE DATABASE restored
--- simple {"startup": {"application_name": "pg_dump"}}
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SELECT pg_catalog.pg_is_in_recovery()
--- simple
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SET DATESTYLE = ISO
--- simple
SET INTERVALSTYLE = POSTGRES
--- simple
SET extra_float_digits TO 3
--- simple
SET synchronize_seqscans TO off
--- simple
SET statement_timeout = 0
--- simple
SET lock_timeout = 0
--- simple
SET idle_in_transaction_session_timeout = 0
--- simple
SET row_security = off
--- simple
SELECT set_config(name, 'view, foreign-table', false) FROM pg_settings WHERE name = 'restrict_nonsystem_relation_kind'
--- simple
BEGIN
--- simple in a block
SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY
--- simple in a block
SELECT oid, rolname FROM pg_catalog.pg_roles ORDER BY 1
--- simple in a block
SELECT x.tableoid, x.oid, x.extname, n.nspname, x.extrelocatable, x.extversion, x.extconfig, x.extcondition FROM pg_extension x JOIN pg_namespace n ON n.oid = x.extnamespace
--- simple in a block {"differs": "rows of pg_depend"}
SELECT classid, objid, refobjid FROM pg_depend WHERE refclassid = 'pg_extension'::regclass AND deptype = 'e' ORDER BY 3
--- simple in a block
SELECT n.tableoid, n.oid, n.nspname, n.nspowner, n.nspacl, acldefault('n', n.nspowner) AS acldefault FROM pg_namespace n
--- simple in a block {"differs": "rows of pg_am pg_class pg_depend pg_foreign_table pg_tablespace"}
SELECT c.tableoid, c.oid, c.relname, c.relnamespace, c.relkind, c.reltype, c.relowner, c.relchecks, c.relhasindex, c.relhasrules, c.relpages, c.relhastriggers, c.relpersistence, c.reloftype, c.relacl, acldefault(CASE WHEN c.relkind = 'S' THEN 's'::"char" ELSE 'r'::"char" END, c.relowner) AS acldefault, CASE WHEN c.relkind = 'f' THEN (SELECT ftserver FROM pg_catalog.pg_foreign_table WHERE ftrelid = c.oid) ELSE 0 END AS foreignserver, c.relfrozenxid, tc.relfrozenxid AS tfrozenxid, tc.oid AS toid, tc.relpages AS toastpages, tc.reloptions AS toast_reloptions, d.refobjid AS owning_tab, d.refobjsubid AS owning_col, tsp.spcname AS reltablespace, false AS relhasoids, c.relispopulated, c.relreplident, c.relrowsecurity, c.relforcerowsecurity, c.relminmxid, tc.relminmxid AS tminmxid, array_remove(array_remove(c.reloptions,'check_option=local'),'check_option=cascaded') AS reloptions, CASE WHEN 'check_option=local' = ANY (c.reloptions) THEN 'LOCAL'::text WHEN 'check_option=cascaded' = ANY (c.reloptions) THEN 'CASCADED'::text ELSE NULL END AS checkoption, am.amname, (d.deptype = 'i') IS TRUE AS is_identity_sequence, c.relispartition AS ispartition 
FROM pg_class c
LEFT JOIN pg_depend d ON (c.relkind = 'S' AND d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.objsubid = 0 AND d.refclassid = 'pg_class'::regclass AND d.deptype IN ('a', 'i'))
LEFT JOIN pg_tablespace tsp ON (tsp.oid = c.reltablespace)
LEFT JOIN pg_am am ON (c.relam = am.oid)
LEFT JOIN pg_class tc ON (c.reltoastrelid = tc.oid AND tc.relkind = 't' AND c.relkind <> 'p')
WHERE c.relkind IN ('r', 'S', 'v', 'c', 'm', 'f', 'p')
ORDER BY c.oid
--- simple in a block
LOCK TABLE public.people IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE shop.products IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE shop.orders IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE "数据 仓库"."销售 ""额""" IN ACCESS SHARE MODE
--- simple in a block
LOCK TABLE public."Mixed Case" IN ACCESS SHARE MODE
--- simple in a block {"differs": "rows of pg_cast pg_depend pg_init_privs pg_namespace pg_proc pg_transform pip.initprivs"}
SELECT p.tableoid, p.oid, p.proname, p.prolang, p.pronargs, p.proargtypes, p.prorettype, p.proacl, acldefault('f', p.proowner) AS acldefault, p.pronamespace, p.proowner FROM pg_proc p LEFT JOIN pg_init_privs pip ON (p.oid = pip.objoid AND pip.classoid = 'pg_proc'::regclass AND pip.objsubid = 0) WHERE p.prokind <> 'a'
  AND NOT EXISTS (SELECT 1 FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'i')
  AND (
  pronamespace != (SELECT oid FROM pg_namespace WHERE nspname = 'pg_catalog')
  OR EXISTS (SELECT 1 FROM pg_cast
  WHERE pg_cast.oid > 16383 
  AND p.oid = pg_cast.castfunc)
  OR EXISTS (SELECT 1 FROM pg_transform
  WHERE pg_transform.oid > 16383 AND 
  (p.oid = pg_transform.trffromsql
  OR p.oid = pg_transform.trftosql))
  OR p.proacl IS DISTINCT FROM pip.initprivs)
--- simple in a block
SELECT tableoid, oid, typname, typnamespace, typacl, acldefault('T', typowner) AS acldefault, typowner, typelem, typrelid, CASE WHEN typrelid = 0 THEN ' '::"char" ELSE (SELECT relkind FROM pg_class WHERE oid = typrelid) END AS typrelkind, typtype, typisdefined, typname[0] = '_' AND typelem != 0 AND (SELECT typarray FROM pg_type te WHERE oid = pg_type.typelem) = oid AS isarray FROM pg_type
--- simple in a block
PREPARE getDomainConstraints(pg_catalog.oid) AS
SELECT tableoid, oid, conname, pg_catalog.pg_get_constraintdef(oid) AS consrc, convalidated FROM pg_catalog.pg_constraint WHERE contypid = $1 ORDER BY conname
--- simple in a block
EXECUTE getDomainConstraints('⟦type shop.price⟧')
--- simple in a block
SELECT tableoid, oid, lanname, lanpltrusted, lanplcallfoid, laninline, lanvalidator, lanacl, acldefault('l', lanowner) AS acldefault, lanowner FROM pg_language WHERE lanispl ORDER BY oid
--- simple in a block
SELECT p.tableoid, p.oid, p.proname AS aggname, p.pronamespace AS aggnamespace, p.pronargs, p.proargtypes, p.proowner, p.proacl AS aggacl, acldefault('f', p.proowner) AS acldefault FROM pg_proc p LEFT JOIN pg_init_privs pip ON (p.oid = pip.objoid AND pip.classoid = 'pg_proc'::regclass AND pip.objsubid = 0) WHERE p.prokind = 'a' AND (p.pronamespace != (SELECT oid FROM pg_namespace WHERE nspname = 'pg_catalog') OR p.proacl IS DISTINCT FROM pip.initprivs)
--- simple in a block
SELECT tableoid, oid, oprname, oprnamespace, oprowner, oprkind, oprleft, oprright, oprcode::oid AS oprcode FROM pg_operator
--- simple in a block
SELECT tableoid, oid, amname, amtype, amhandler::pg_catalog.regproc AS amhandler FROM pg_am
--- simple in a block
SELECT tableoid, oid, opcmethod, opcname, opcnamespace, opcowner FROM pg_opclass
--- simple in a block
SELECT tableoid, oid, opfmethod, opfname, opfnamespace, opfowner FROM pg_opfamily
--- simple in a block
SELECT tableoid, oid, prsname, prsnamespace, prsstart::oid, prstoken::oid, prsend::oid, prsheadline::oid, prslextype::oid FROM pg_ts_parser
--- simple in a block
SELECT tableoid, oid, tmplname, tmplnamespace, tmplinit::oid, tmpllexize::oid FROM pg_ts_template
--- simple in a block
SELECT tableoid, oid, dictname, dictnamespace, dictowner, dicttemplate, dictinitoption FROM pg_ts_dict
--- simple in a block
SELECT tableoid, oid, cfgname, cfgnamespace, cfgowner, cfgparser FROM pg_ts_config
--- simple in a block
SELECT tableoid, oid, fdwname, fdwowner, fdwhandler::pg_catalog.regproc, fdwvalidator::pg_catalog.regproc, fdwacl, acldefault('F', fdwowner) AS acldefault, array_to_string(ARRAY(SELECT quote_ident(option_name) || ' ' || quote_literal(option_value) FROM pg_options_to_table(fdwoptions) ORDER BY option_name), E',
    ') AS fdwoptions FROM pg_foreign_data_wrapper
--- simple in a block
SELECT tableoid, oid, srvname, srvowner, srvfdw, srvtype, srvversion, srvacl, acldefault('S', srvowner) AS acldefault, array_to_string(ARRAY(SELECT quote_ident(option_name) || ' ' || quote_literal(option_value) FROM pg_options_to_table(srvoptions) ORDER BY option_name), E',
    ') AS srvoptions FROM pg_foreign_server
--- simple in a block
SELECT oid, tableoid, defaclrole, defaclnamespace, defaclobjtype, defaclacl, CASE WHEN defaclnamespace = 0 THEN acldefault(CASE WHEN defaclobjtype = 'S' THEN 's'::"char" ELSE defaclobjtype END, defaclrole) ELSE '{}' END AS acldefault FROM pg_default_acl
--- simple in a block {"differs": "rows of pg_collation"}
SELECT tableoid, oid, collname, collnamespace, collowner, collencoding FROM pg_collation
--- simple in a block
SELECT tableoid, oid, conname, connamespace, conowner FROM pg_conversion
--- simple in a block
SELECT tableoid, oid, castsource, casttarget, castfunc, castcontext, castmethod FROM pg_cast c WHERE NOT EXISTS ( SELECT 1 FROM pg_range r WHERE c.castsource = r.rngtypid AND c.casttarget = r.rngmultitypid ) ORDER BY 3,4
--- simple in a block
SELECT tableoid, oid, trftype, trflang, trffromsql::oid, trftosql::oid FROM pg_transform ORDER BY 3,4
--- simple in a block
SELECT inhrelid, inhparent FROM pg_inherits
--- simple in a block
SELECT e.tableoid, e.oid, evtname, evtenabled, evtevent, evtowner, array_to_string(array(select quote_literal(x)  from unnest(evttags) as t(x)), ', ') as evttags, e.evtfoid::regproc as evtfname FROM pg_event_trigger e ORDER BY e.oid
--- simple in a block
SELECT conrelid, confrelid FROM pg_constraint JOIN pg_depend ON (objid = confrelid) WHERE contype = 'f' AND refclassid = 'pg_extension'::regclass AND classid = 'pg_class'::regclass;
--- simple in a block
SELECT
a.attrelid,
a.attnum,
a.attname,
a.atttypmod,
a.attstattarget,
a.attstorage,
t.typstorage,
a.attnotnull,
a.atthasdef,
a.attisdropped,
a.attlen,
a.attalign,
a.attislocal,
pg_catalog.format_type(t.oid, a.atttypmod) AS atttypname,
array_to_string(a.attoptions, ', ') AS attoptions,
CASE WHEN a.attcollation <> t.typcollation THEN a.attcollation ELSE 0 END AS attcollation,
pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_ident(option_name) || ' ' || pg_catalog.quote_literal(option_value) FROM pg_catalog.pg_options_to_table(attfdwoptions) ORDER BY option_name), E',
    ') AS attfdwoptions,
a.attcompression AS attcompression,
a.attidentity,
CASE WHEN a.atthasmissing AND NOT a.attisdropped THEN a.attmissingval ELSE null END AS attmissingval,
a.attgenerated
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧,⟦class public.Mixed Case⟧,⟦class shop.sales⟧,⟦class public.Happy⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_attribute a ON (src.tbloid = a.attrelid) LEFT JOIN pg_catalog.pg_type t ON (a.atttypid = t.oid)
WHERE a.attnum > 0::pg_catalog.int2
ORDER BY a.attrelid, a.attnum
--- simple in a block
SELECT a.tableoid, a.oid, adrelid, adnum, pg_catalog.pg_get_expr(adbin, adrelid) AS adsrc
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_attrdef a ON (src.tbloid = a.adrelid)
ORDER BY a.adrelid, a.adnum
--- simple in a block
SELECT c.tableoid, c.oid, conrelid, conname, pg_catalog.pg_get_constraintdef(c.oid) AS consrc, conislocal, convalidated FROM unnest('{⟦class public.people⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_constraint c ON (src.tbloid = c.conrelid)
WHERE contype = 'c' ORDER BY c.conrelid, c.conname
--- simple in a block
SELECT partrelid FROM pg_partitioned_table WHERE
(SELECT c.oid FROM pg_opclass c JOIN pg_am a ON c.opcmethod = a.oid
WHERE opcname = 'enum_ops' AND opcnamespace = 'pg_catalog'::regnamespace AND amname = 'hash') = ANY(partclass)
--- simple in a block
SELECT t.tableoid, t.oid, i.indrelid, t.relname AS indexname, pg_catalog.pg_get_indexdef(i.indexrelid) AS indexdef, i.indkey, i.indisclustered, c.contype, c.conname, c.condeferrable, c.condeferred, c.tableoid AS contableoid, c.oid AS conoid, pg_catalog.pg_get_constraintdef(c.oid, false) AS condef, (SELECT spcname FROM pg_catalog.pg_tablespace s WHERE s.oid = t.reltablespace) AS tablespace, t.reloptions AS indreloptions, i.indisreplident, inh.inhparent AS parentidx, i.indnkeyatts AS indnkeyatts, i.indnatts AS indnatts, (SELECT pg_catalog.array_agg(attnum ORDER BY attnum)   FROM pg_catalog.pg_attribute   WHERE attrelid = i.indexrelid AND     attstattarget >= 0) AS indstatcols, (SELECT pg_catalog.array_agg(attstattarget ORDER BY attnum)   FROM pg_catalog.pg_attribute   WHERE attrelid = i.indexrelid AND     attstattarget >= 0) AS indstatvals, i.indnullsnotdistinct FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_index i ON (src.tbloid = i.indrelid) JOIN pg_catalog.pg_class t ON (t.oid = i.indexrelid) JOIN pg_catalog.pg_class t2 ON (t2.oid = i.indrelid) LEFT JOIN pg_catalog.pg_constraint c ON (i.indrelid = c.conrelid AND i.indexrelid = c.conindid AND c.contype IN ('p','u','x')) LEFT JOIN pg_catalog.pg_inherits inh ON (inh.inhrelid = indexrelid) WHERE (i.indisvalid OR t2.relkind = 'p') AND i.indisready ORDER BY i.indrelid, indexname
--- simple in a block
SELECT tableoid, oid, stxname, stxnamespace, stxowner, stxrelid, stxstattarget FROM pg_catalog.pg_statistic_ext
--- simple in a block
SELECT c.tableoid, c.oid, conrelid, conname, confrelid, conindid, pg_catalog.pg_get_constraintdef(c.oid) AS condef
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_constraint c ON (src.tbloid = c.conrelid)
WHERE contype = 'f' AND conparentid = 0 ORDER BY conrelid, conname
--- simple in a block
SELECT t.tgrelid, t.tgname, t.tgfoid::pg_catalog.regproc AS tgfname, pg_catalog.pg_get_triggerdef(t.oid, false) AS tgdef, t.tgenabled, t.tableoid, t.oid, t.tgparentid <> 0 AS tgispartition
FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_trigger t ON (src.tbloid = t.tgrelid) LEFT JOIN pg_catalog.pg_trigger u ON (u.oid = t.tgparentid) WHERE ((NOT t.tgisinternal AND t.tgparentid = 0) OR t.tgenabled != u.tgenabled) ORDER BY t.tgrelid, t.tgname
--- simple in a block {"differs": "rows of pg_rewrite"}
SELECT tableoid, oid, rulename, ev_class AS ruletable, ev_type, is_instead, ev_enabled FROM pg_rewrite ORDER BY oid
--- simple in a block
SELECT pol.oid, pol.tableoid, pol.polrelid, pol.polname, pol.polcmd, pol.polpermissive, CASE WHEN pol.polroles = '{0}' THEN NULL ELSE    pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_ident(rolname) from pg_catalog.pg_roles WHERE oid = ANY(pol.polroles)), ', ') END AS polroles, pg_catalog.pg_get_expr(pol.polqual, pol.polrelid) AS polqual, pg_catalog.pg_get_expr(pol.polwithcheck, pol.polrelid) AS polwithcheck FROM unnest('{⟦class public.people⟧,⟦class shop.products⟧,⟦class shop.orders⟧,⟦class 数据 仓库.销售 "额"⟧,⟦class public.Mixed Case⟧}'::pg_catalog.oid[]) AS src(tbloid)
JOIN pg_catalog.pg_policy pol ON (src.tbloid = pol.polrelid)
--- simple in a block
SELECT p.tableoid, p.oid, p.pubname, p.pubowner, p.puballtables, p.pubinsert, p.pubupdate, p.pubdelete, p.pubtruncate, p.pubviaroot FROM pg_publication p
--- simple in a block
SELECT tableoid, oid, prpubid, prrelid, pg_catalog.pg_get_expr(prqual, prrelid) AS prrelqual, (CASE
  WHEN pr.prattrs IS NOT NULL THEN
    (SELECT array_agg(attname)
       FROM
         pg_catalog.generate_series(0, pg_catalog.array_upper(pr.prattrs::pg_catalog.int2[], 1)) s,
         pg_catalog.pg_attribute
      WHERE attrelid = pr.prrelid AND attnum = prattrs[s])
  ELSE NULL END) prattrs FROM pg_catalog.pg_publication_rel pr
--- simple in a block
SELECT tableoid, oid, pnpubid, pnnspid FROM pg_catalog.pg_publication_namespace
--- simple in a block
SELECT s.tableoid, s.oid, s.subname,
 s.subowner,
 s.subconninfo, s.subslotname, s.subsynccommit,
 s.subpublications,
 s.subbinary,
 s.substream,
 s.subtwophasestate,
 s.subdisableonerr
FROM pg_subscription s
WHERE s.subdbid = (SELECT oid FROM pg_database
                   WHERE datname = current_database())
--- simple in a block
WITH RECURSIVE w AS ( SELECT d1.objid, d2.refobjid, c2.relkind AS refrelkind FROM pg_depend d1 JOIN pg_class c1 ON c1.oid = d1.objid AND c1.relkind = 'm' JOIN pg_rewrite r1 ON r1.ev_class = d1.objid JOIN pg_depend d2 ON d2.classid = 'pg_rewrite'::regclass AND d2.objid = r1.oid AND d2.refobjid <> d1.objid JOIN pg_class c2 ON c2.oid = d2.refobjid AND c2.relkind IN ('m','v') WHERE d1.classid = 'pg_class'::regclass UNION SELECT w.objid, d3.refobjid, c3.relkind FROM w JOIN pg_rewrite r3 ON r3.ev_class = w.refobjid JOIN pg_depend d3 ON d3.classid = 'pg_rewrite'::regclass AND d3.objid = r3.oid AND d3.refobjid <> w.refobjid JOIN pg_class c3 ON c3.oid = d3.refobjid AND c3.relkind IN ('m','v') ) SELECT 'pg_class'::regclass::oid AS classid, objid, refobjid FROM w WHERE refrelkind = 'm'
--- simple in a block
SELECT oid, lomowner, lomacl, acldefault('L', lomowner) AS acldefault FROM pg_largeobject_metadata
--- simple in a block {"differs": "rows of pg_depend"}
SELECT classid, objid, refclassid, refobjid, deptype FROM pg_depend WHERE deptype != 'p' AND deptype != 'e'
UNION ALL
SELECT 'pg_opfamily'::regclass AS classid, amopfamily AS objid, refclassid, refobjid, deptype FROM pg_depend d, pg_amop o WHERE deptype NOT IN ('p', 'e', 'i') AND classid = 'pg_amop'::regclass AND objid = o.oid AND NOT (refclassid = 'pg_opfamily'::regclass AND amopfamily = refobjid)
UNION ALL
SELECT 'pg_opfamily'::regclass AS classid, amprocfamily AS objid, refclassid, refobjid, deptype FROM pg_depend d, pg_amproc p WHERE deptype NOT IN ('p', 'e', 'i') AND classid = 'pg_amproc'::regclass AND objid = p.oid AND NOT (refclassid = 'pg_opfamily'::regclass AND amprocfamily = refobjid)
ORDER BY 1,2
--- simple in a block {"differs": "rows of pg_attribute"}
SELECT DISTINCT attrelid FROM pg_attribute WHERE attacl IS NOT NULL
--- simple in a block {"differs": "rows of pg_init_privs"}
SELECT objoid, classoid, objsubid, privtype, initprivs FROM pg_init_privs
--- simple in a block {"differs": "rows of pg_description"}
SELECT description, classoid, objoid, objsubid FROM pg_catalog.pg_description ORDER BY classoid, objoid, objsubid
--- simple in a block
SELECT label, provider, classoid, objoid, objsubid FROM pg_catalog.pg_seclabels ORDER BY classoid, objoid, objsubid
--- simple in a block
SELECT pg_catalog.current_schemas(false)
--- simple in a block {"differs": "value of column datfrozenxid"}
SELECT tableoid, oid, datname, datdba, pg_encoding_to_char(encoding) AS encoding, datcollate, datctype, datfrozenxid, datacl, acldefault('d', datdba) AS acldefault, datistemplate, datconnlimit, datminmxid, datlocprovider, daticulocale, datcollversion, (SELECT spcname FROM pg_tablespace t WHERE t.oid = dattablespace) AS tablespace, shobj_description(oid, 'pg_database') AS description FROM pg_database WHERE datname = current_database()
--- simple in a block
SELECT provider, label FROM pg_catalog.pg_shseclabel WHERE classoid = 'pg_catalog.pg_database'::pg_catalog.regclass AND objoid = '⟦database corpus⟧'
--- simple in a block
SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setrole = 0 AND setdatabase = '⟦database corpus⟧'::oid
--- simple in a block
SELECT rolname, unnest(setconfig) FROM pg_db_role_setting s, pg_roles r WHERE setrole = r.oid AND setdatabase = '⟦database corpus⟧'::oid
--- simple in a block
PREPARE dumpEnumType(pg_catalog.oid) AS
SELECT oid, enumlabel FROM pg_catalog.pg_enum WHERE enumtypid = $1 ORDER BY enumsortorder
--- simple in a block
EXECUTE dumpEnumType('⟦type public.mood⟧')
--- simple in a block
PREPARE dumpCompositeType(pg_catalog.oid) AS
SELECT a.attname, a.attnum, pg_catalog.format_type(a.atttypid, a.atttypmod) AS atttypdefn, a.attlen, a.attalign, a.attisdropped, CASE WHEN a.attcollation <> at.typcollation THEN a.attcollation ELSE 0 END AS attcollation FROM pg_catalog.pg_type ct JOIN pg_catalog.pg_attribute a ON a.attrelid = ct.typrelid LEFT JOIN pg_catalog.pg_type at ON at.oid = a.atttypid WHERE ct.oid = $1 ORDER BY a.attnum
--- simple in a block
EXECUTE dumpCompositeType('⟦type shop.address⟧')
--- simple in a block
PREPARE dumpDomain(pg_catalog.oid) AS
SELECT t.typnotnull, pg_catalog.format_type(t.typbasetype, t.typtypmod) AS typdefn, pg_catalog.pg_get_expr(t.typdefaultbin, 'pg_catalog.pg_type'::pg_catalog.regclass) AS typdefaultbin, t.typdefault, CASE WHEN t.typcollation <> u.typcollation THEN t.typcollation ELSE 0 END AS typcollation FROM pg_catalog.pg_type t LEFT JOIN pg_catalog.pg_type u ON (t.typbasetype = u.oid) WHERE t.oid = $1
--- simple in a block
EXECUTE dumpDomain('⟦type shop.price⟧')
--- simple in a block
PREPARE getColumnACLs(pg_catalog.oid) AS
SELECT at.attname, at.attacl, '{}' AS acldefault, pip.privtype, pip.initprivs FROM pg_catalog.pg_attribute at LEFT JOIN pg_catalog.pg_init_privs pip ON (at.attrelid = pip.objoid AND pip.classoid = 'pg_catalog.pg_class'::pg_catalog.regclass AND at.attnum = pip.objsubid) WHERE at.attrelid = $1 AND NOT at.attisdropped AND (at.attacl IS NOT NULL OR pip.initprivs IS NOT NULL) ORDER BY at.attnum
--- simple in a block {"differs": "rows of : 0, not 13: without ('oid', '{=r/sightline}', '{}', 'i', '{=r/sightline}')"}
EXECUTE getColumnACLs('6100')
--- simple in a block
SELECT pg_catalog.pg_get_viewdef('⟦class public.Happy⟧'::pg_catalog.oid) AS viewdef
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class public.people_id_seq⟧'::oid
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class shop.invoice_number⟧'::oid
--- simple in a block
SELECT format_type(seqtypid, NULL), seqstart, seqincrement, seqmax, seqmin, seqcache, seqcycle FROM pg_catalog.pg_sequence WHERE seqrelid = '⟦class shop.orders_id_seq⟧'::oid
--- simple in a block
SELECT pg_catalog.pg_get_viewdef('⟦class shop.sales⟧'::pg_catalog.oid) AS viewdef
--- simple in a block
SELECT last_value, is_called FROM public.people_id_seq
--- simple in a block
SELECT last_value, is_called FROM shop.invoice_number
--- simple in a block
SELECT last_value, is_called FROM shop.orders_id_seq
--- simple in a block
COPY public."Mixed Case" ("Id", a_very_long_column_name_that_has_exactly_sixty_three_characters) TO stdout;
--- simple in a block
COPY public.people (id, name, email, feels, born, height, tags, extra, made) TO stdout;
--- simple in a block
COPY shop.orders (id, person, sku, region, placed, total, note, ref, took) TO stdout;
--- simple in a block
COPY shop.products (sku, region, title, cost, weight, stock, picture, active) TO stdout;
--- simple in a block
COPY "数据 仓库"."销售 ""额""" ("编号", "Total.Amount", "select") TO stdout;
--- simple {"startup": {"database": "restored", "application_name": "pg_restore"}}
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
--
-- PostgreSQL database dump
--


--- simple
-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)

--- simple
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

--- simple
BEGIN
--- simple in a block
SET statement_timeout = 0;

--- simple in a block
SET lock_timeout = 0;

--- simple in a block
SET idle_in_transaction_session_timeout = 0;

--- simple in a block
SET client_encoding = 'UTF8';

--- simple in a block
SET standard_conforming_strings = on;

--- simple in a block
SELECT pg_catalog.set_config('search_path', '', false);

--- simple in a block
SET check_function_bodies = false;

--- simple in a block
SET xmloption = content;

--- simple in a block
SET client_min_messages = warning;

--- simple in a block
SET row_security = off;

--- simple in a block
ALTER TABLE IF EXISTS ONLY shop.orders DROP CONSTRAINT IF EXISTS orders_product;

--- simple in a block
ALTER TABLE IF EXISTS ONLY shop.orders DROP CONSTRAINT IF EXISTS orders_person_fkey;

--- simple in a block
DROP INDEX IF EXISTS shop.orders_placed;

--- simple in a block
DROP INDEX IF EXISTS shop.orders_open;

--- simple in a block
DROP INDEX IF EXISTS public.people_lower;

--- simple in a block
ALTER TABLE IF EXISTS ONLY "数据 仓库"."销售 ""额""" DROP CONSTRAINT IF EXISTS "销售 ""额""_pkey";

--- simple in a block
ALTER TABLE IF EXISTS ONLY shop.products DROP CONSTRAINT IF EXISTS products_pkey;

--- simple in a block
ALTER TABLE IF EXISTS ONLY shop.orders DROP CONSTRAINT IF EXISTS orders_pkey;

--- simple in a block
ALTER TABLE IF EXISTS ONLY public.people DROP CONSTRAINT IF EXISTS people_pkey;

--- simple in a block
ALTER TABLE IF EXISTS ONLY public.people DROP CONSTRAINT IF EXISTS people_email_key;

--- simple in a block
ALTER TABLE IF EXISTS shop.orders ALTER COLUMN id DROP DEFAULT;

--- simple in a block
DROP TABLE IF EXISTS "数据 仓库"."销售 ""额""";

--- simple in a block
DROP VIEW IF EXISTS shop.sales;

--- simple in a block
DROP TABLE IF EXISTS shop.products;

--- simple in a block
DROP SEQUENCE IF EXISTS shop.orders_id_seq;

--- simple in a block
DROP TABLE IF EXISTS shop.orders;

--- simple in a block
DROP SEQUENCE IF EXISTS shop.invoice_number;

--- simple in a block
DROP TABLE IF EXISTS public."Mixed Case";

--- simple in a block
DROP VIEW IF EXISTS public."Happy";

--- simple in a block
DROP TABLE IF EXISTS public.people;

--- simple in a block
DROP DOMAIN IF EXISTS shop.price;

--- simple in a block
DROP TYPE IF EXISTS shop.address;

--- simple in a block
DROP TYPE IF EXISTS public.mood;

--- simple in a block
DROP SCHEMA IF EXISTS "数据 仓库";

--- simple in a block
DROP SCHEMA IF EXISTS shop;

--- simple in a block
CREATE SCHEMA shop;



--- simple in a block
ALTER SCHEMA shop OWNER TO sightline;


--- simple in a block
COMMENT ON SCHEMA shop IS 'what is sold';



--- simple in a block
CREATE SCHEMA "数据 仓库";



--- simple in a block
ALTER SCHEMA "数据 仓库" OWNER TO sightline;


--- simple in a block
CREATE TYPE public.mood AS ENUM (
    'sad',
    'ok',
    'happy'
);



--- simple in a block
ALTER TYPE public.mood OWNER TO sightline;


--- simple in a block
CREATE TYPE shop.address AS (
	street text,
	zip character varying(10)
);



--- simple in a block
ALTER TYPE shop.address OWNER TO sightline;


--- simple in a block
CREATE DOMAIN shop.price AS numeric(10,2)
	CONSTRAINT price_check CHECK ((VALUE >= (0)::numeric));



--- simple in a block
ALTER DOMAIN shop.price OWNER TO sightline;


--- simple in a block
SET default_tablespace = ''
--- simple in a block
SET default_table_access_method = heap;
--- simple in a block
CREATE TABLE public.people (
    id integer NOT NULL,
    name character varying(80) NOT NULL,
    email text,
    feels public.mood DEFAULT 'ok'::public.mood,
    born date,
    height real,
    tags text[],
    extra jsonb,
    made timestamp with time zone DEFAULT now(),
    CONSTRAINT people_height_check CHECK ((height > (0)::double precision))
);



--- simple in a block
ALTER TABLE public.people OWNER TO sightline;


--- simple in a block
COMMENT ON TABLE public.people IS 'who buys';



--- simple in a block
COMMENT ON COLUMN public.people.name IS 'as written on the envelope';



--- simple in a block
CREATE VIEW public."Happy" AS
 SELECT people.id,
    people.name
   FROM public.people
  WHERE (people.feels = 'happy'::public.mood);



--- simple in a block
ALTER TABLE public."Happy" OWNER TO sightline;


--- simple in a block
CREATE TABLE public."Mixed Case" (
    "Id" integer,
    a_very_long_column_name_that_has_exactly_sixty_three_characters text
);



--- simple in a block
ALTER TABLE public."Mixed Case" OWNER TO sightline;


--- simple in a block
ALTER TABLE public.people ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME public.people_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);



--- simple in a block
CREATE SEQUENCE shop.invoice_number
    START WITH 100
    INCREMENT BY 10
    MINVALUE 10
    MAXVALUE 100000
    CACHE 1;



--- simple in a block
ALTER TABLE shop.invoice_number OWNER TO sightline;


--- simple in a block
CREATE TABLE shop.orders (
    id bigint NOT NULL,
    person integer NOT NULL,
    sku character(8),
    region smallint,
    placed timestamp(3) without time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    total numeric(12,2),
    note text,
    ref uuid,
    took interval
);



--- simple in a block
ALTER TABLE shop.orders OWNER TO sightline;


--- simple in a block
CREATE SEQUENCE shop.orders_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;



--- simple in a block
ALTER TABLE shop.orders_id_seq OWNER TO sightline;


--- simple in a block
ALTER SEQUENCE shop.orders_id_seq OWNED BY shop.orders.id;



--- simple in a block
CREATE TABLE shop.products (
    sku character(8) NOT NULL,
    region smallint NOT NULL,
    title text DEFAULT 'no ''title'''::text NOT NULL,
    cost shop.price,
    weight double precision,
    stock bigint DEFAULT 0,
    picture bytea,
    active boolean DEFAULT true
);



--- simple in a block
ALTER TABLE shop.products OWNER TO sightline;


--- simple in a block
CREATE VIEW shop.sales AS
 SELECT o.id,
    p.name,
    o.total
   FROM (shop.orders o
     JOIN public.people p ON ((p.id = o.person)));



--- simple in a block
ALTER TABLE shop.sales OWNER TO sightline;


--- simple in a block
COMMENT ON VIEW shop.sales IS 'orders with names';



--- simple in a block
CREATE TABLE "数据 仓库"."销售 ""额""" (
    "编号" integer NOT NULL,
    "Total.Amount" numeric,
    "select" text
);



--- simple in a block
ALTER TABLE "数据 仓库"."销售 ""额""" OWNER TO sightline;


--- simple in a block
COMMENT ON TABLE "数据 仓库"."销售 ""额""" IS '引号 '' 和 "';



--- simple in a block
ALTER TABLE ONLY shop.orders ALTER COLUMN id SET DEFAULT nextval('shop.orders_id_seq'::regclass);



--- simple in a block {"copied": "\\.\n\n\n"}
COPY public."Mixed Case" ("Id", a_very_long_column_name_that_has_exactly_sixty_three_characters) FROM stdin;

--- simple in a block {"copied": "1\tAnn\tann@example.org\thappy\t1990-02-03\t1.7\t{a,\"b c\"}\t{\"a\": 1}\t2024-01-01 00:00:00+00\n2\tçè³\t\\N\tok\t1985-11-30\t1.6\t\\N\t\\N\t2024-01-02 00:00:00+00\n3\tO'Neil\to@example.org\tsad\t\\N\t\\N\t{}\t[]\t\\N\n\\.\n\n\n"}
COPY public.people (id, name, email, feels, born, height, tags, extra, made) FROM stdin;

--- simple in a block {"copied": "1\t1\tA-1     \t1\t2024-01-31 10:00:00.5\t25.00\t\\N\t\\N\t\\N\n2\t2\tB-2     \t1\t2024-02-01 00:00:00\t7.00\tgift\t\\N\t\\N\n3\t1\t\\N\t\\N\t2024-02-29 23:59:59\t99.90\t\\N\t\\N\t\\N\n\\.\n\n\n"}
COPY shop.orders (id, person, sku, region, placed, total, note, ref, took) FROM stdin;

--- simple in a block {"copied": "A-1     \t1\tAnchor\t12.50\t3.5\t4\t\\N\tt\nB-2     \t1\tBell\t7.00\t0.25\t0\t\\N\tt\n\\.\n\n\n"}
COPY shop.products (sku, region, title, cost, weight, stock, picture, active) FROM stdin;

--- simple in a block {"copied": "1\t10.5\ta\n2\t\\N\tB\n\\.\n\n\n"}
COPY "数据 仓库"."销售 ""额""" ("编号", "Total.Amount", "select") FROM stdin;

--- simple in a block
SELECT pg_catalog.setval('public.people_id_seq', 3, true);



--- simple in a block
SELECT pg_catalog.setval('shop.invoice_number', 100, false);



--- simple in a block
SELECT pg_catalog.setval('shop.orders_id_seq', 3, true);



--- simple in a block
ALTER TABLE ONLY public.people
    ADD CONSTRAINT people_email_key UNIQUE (email);



--- simple in a block
ALTER TABLE ONLY public.people
    ADD CONSTRAINT people_pkey PRIMARY KEY (id);



--- simple in a block
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (id);



--- simple in a block
ALTER TABLE ONLY shop.products
    ADD CONSTRAINT products_pkey PRIMARY KEY (sku, region);



--- simple in a block
ALTER TABLE ONLY "数据 仓库"."销售 ""额"""
    ADD CONSTRAINT "销售 ""额""_pkey" PRIMARY KEY ("编号");



--- simple in a block
CREATE UNIQUE INDEX people_lower ON public.people USING btree (lower((name)::text), born);



--- simple in a block
CREATE INDEX orders_open ON shop.orders USING btree (person) WHERE (note IS NULL);



--- simple in a block
CREATE INDEX orders_placed ON shop.orders USING btree (placed DESC NULLS LAST, total);



--- simple in a block
COMMENT ON INDEX shop.orders_placed IS 'newest first';



--- simple in a block
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_person_fkey FOREIGN KEY (person) REFERENCES public.people(id) ON DELETE CASCADE;



--- simple in a block
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_product FOREIGN KEY (sku, region) REFERENCES shop.products(sku, region) ON UPDATE CASCADE;



--- simple in a block
COMMENT ON CONSTRAINT orders_product ON shop.orders IS 'what was ordered';



--- simple in a block
COMMIT
--- simple
--
-- PostgreSQL database dump complete
--


--- simple {"startup": {"database": "restored", "application_name": "psql"}}
TABLE people ORDER BY id;
--- simple
TABLE shop.sales ORDER BY id;
--- simple
SELECT nextval('shop.orders_id_seq');
--- simple
SELECT indexdef FROM pg_indexes WHERE schemaname = 'shop' ORDER BY 1;
--- simple {"startup": {"application_name": "psql"}}
DROP DATABASE restored WITH (FORCE)
--- simple {"startup": {"application_name": "psql"}}
CREATE DATABASE restored
--- simple {"startup": {"database": "restored", "application_name": "psql"}}
SET statement_timeout = 0;
--- simple
SET lock_timeout = 0;
--- simple
SET idle_in_transaction_session_timeout = 0;
--- simple
SET client_encoding = 'UTF8';
--- simple
SET standard_conforming_strings = on;
--- simple
SELECT pg_catalog.set_config('search_path', '', false);
--- simple
SET check_function_bodies = false;
--- simple
SET xmloption = content;
--- simple
SET client_min_messages = warning;
--- simple
SET row_security = off;
--- simple
CREATE SCHEMA shop;
--- simple
ALTER SCHEMA shop OWNER TO sightline;
--- simple
COMMENT ON SCHEMA shop IS 'what is sold';
--- simple
CREATE SCHEMA "数据 仓库";
--- simple
ALTER SCHEMA "数据 仓库" OWNER TO sightline;
--- simple
CREATE TYPE public.mood AS ENUM (
    'sad',
    'ok',
    'happy'
);
--- simple
ALTER TYPE public.mood OWNER TO sightline;
--- simple
CREATE TYPE shop.address AS (
	street text,
	zip character varying(10)
);
--- simple
ALTER TYPE shop.address OWNER TO sightline;
--- simple
CREATE DOMAIN shop.price AS numeric(10,2)
	CONSTRAINT price_check CHECK ((VALUE >= (0)::numeric));
--- simple
ALTER DOMAIN shop.price OWNER TO sightline;
--- simple
SET default_tablespace = '';
--- simple
SET default_table_access_method = heap;
--- simple
CREATE TABLE public.people (
    id integer NOT NULL,
    name character varying(80) NOT NULL,
    email text,
    feels public.mood DEFAULT 'ok'::public.mood,
    born date,
    height real,
    tags text[],
    extra jsonb,
    made timestamp with time zone DEFAULT now(),
    CONSTRAINT people_height_check CHECK ((height > (0)::double precision))
);
--- simple
ALTER TABLE public.people OWNER TO sightline;
--- simple
COMMENT ON TABLE public.people IS 'who buys';
--- simple
COMMENT ON COLUMN public.people.name IS 'as written on the envelope';
--- simple
CREATE VIEW public."Happy" AS
 SELECT people.id,
    people.name
   FROM public.people
  WHERE (people.feels = 'happy'::public.mood);
--- simple
ALTER TABLE public."Happy" OWNER TO sightline;
--- simple
CREATE TABLE public."Mixed Case" (
    "Id" integer,
    a_very_long_column_name_that_has_exactly_sixty_three_characters text
);
--- simple
ALTER TABLE public."Mixed Case" OWNER TO sightline;
--- simple
ALTER TABLE public.people ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME public.people_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
--- simple
CREATE SEQUENCE shop.invoice_number
    START WITH 100
    INCREMENT BY 10
    MINVALUE 10
    MAXVALUE 100000
    CACHE 1;
--- simple
ALTER TABLE shop.invoice_number OWNER TO sightline;
--- simple
CREATE TABLE shop.orders (
    id bigint NOT NULL,
    person integer NOT NULL,
    sku character(8),
    region smallint,
    placed timestamp(3) without time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    total numeric(12,2),
    note text,
    ref uuid,
    took interval
);
--- simple
ALTER TABLE shop.orders OWNER TO sightline;
--- simple
CREATE SEQUENCE shop.orders_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
--- simple
ALTER TABLE shop.orders_id_seq OWNER TO sightline;
--- simple
ALTER SEQUENCE shop.orders_id_seq OWNED BY shop.orders.id;
--- simple
CREATE TABLE shop.products (
    sku character(8) NOT NULL,
    region smallint NOT NULL,
    title text DEFAULT 'no ''title'''::text NOT NULL,
    cost shop.price,
    weight double precision,
    stock bigint DEFAULT 0,
    picture bytea,
    active boolean DEFAULT true
);
--- simple
ALTER TABLE shop.products OWNER TO sightline;
--- simple
CREATE VIEW shop.sales AS
 SELECT o.id,
    p.name,
    o.total
   FROM (shop.orders o
     JOIN public.people p ON ((p.id = o.person)));
--- simple
ALTER TABLE shop.sales OWNER TO sightline;
--- simple
COMMENT ON VIEW shop.sales IS 'orders with names';
--- simple
CREATE TABLE "数据 仓库"."销售 ""额""" (
    "编号" integer NOT NULL,
    "Total.Amount" numeric,
    "select" text
);
--- simple
ALTER TABLE "数据 仓库"."销售 ""额""" OWNER TO sightline;
--- simple
COMMENT ON TABLE "数据 仓库"."销售 ""额""" IS '引号 '' 和 "';
--- simple
ALTER TABLE ONLY shop.orders ALTER COLUMN id SET DEFAULT nextval('shop.orders_id_seq'::regclass);
--- simple {"copied": "\\.\n"}
COPY public."Mixed Case" ("Id", a_very_long_column_name_that_has_exactly_sixty_three_characters) FROM stdin;
--- simple {"copied": "1\tAnn\tann@example.org\thappy\t1990-02-03\t1.7\t{a,\"b c\"}\t{\"a\": 1}\t2024-01-01 00:00:00+00\n2\tçè³\t\\N\tok\t1985-11-30\t1.6\t\\N\t\\N\t2024-01-02 00:00:00+00\n3\tO'Neil\to@example.org\tsad\t\\N\t\\N\t{}\t[]\t\\N\n\\.\n"}
COPY public.people (id, name, email, feels, born, height, tags, extra, made) FROM stdin;
--- simple {"copied": "1\t1\tA-1     \t1\t2024-01-31 10:00:00.5\t25.00\t\\N\t\\N\t\\N\n2\t2\tB-2     \t1\t2024-02-01 00:00:00\t7.00\tgift\t\\N\t\\N\n3\t1\t\\N\t\\N\t2024-02-29 23:59:59\t99.90\t\\N\t\\N\t\\N\n\\.\n"}
COPY shop.orders (id, person, sku, region, placed, total, note, ref, took) FROM stdin;
--- simple {"copied": "A-1     \t1\tAnchor\t12.50\t3.5\t4\t\\N\tt\nB-2     \t1\tBell\t7.00\t0.25\t0\t\\N\tt\n\\.\n"}
COPY shop.products (sku, region, title, cost, weight, stock, picture, active) FROM stdin;
--- simple {"copied": "1\t10.5\ta\n2\t\\N\tB\n\\.\n"}
COPY "数据 仓库"."销售 ""额""" ("编号", "Total.Amount", "select") FROM stdin;
--- simple
SELECT pg_catalog.setval('public.people_id_seq', 3, true);
--- simple
SELECT pg_catalog.setval('shop.invoice_number', 100, false);
--- simple
SELECT pg_catalog.setval('shop.orders_id_seq', 3, true);
--- simple
ALTER TABLE ONLY public.people
    ADD CONSTRAINT people_email_key UNIQUE (email);
--- simple
ALTER TABLE ONLY public.people
    ADD CONSTRAINT people_pkey PRIMARY KEY (id);
--- simple
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (id);
--- simple
ALTER TABLE ONLY shop.products
    ADD CONSTRAINT products_pkey PRIMARY KEY (sku, region);
--- simple
ALTER TABLE ONLY "数据 仓库"."销售 ""额"""
    ADD CONSTRAINT "销售 ""额""_pkey" PRIMARY KEY ("编号");
--- simple
CREATE UNIQUE INDEX people_lower ON public.people USING btree (lower((name)::text), born);
--- simple
CREATE INDEX orders_open ON shop.orders USING btree (person) WHERE (note IS NULL);
--- simple
CREATE INDEX orders_placed ON shop.orders USING btree (placed DESC NULLS LAST, total);
--- simple
COMMENT ON INDEX shop.orders_placed IS 'newest first';
--- simple
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_person_fkey FOREIGN KEY (person) REFERENCES public.people(id) ON DELETE CASCADE;
--- simple
ALTER TABLE ONLY shop.orders
    ADD CONSTRAINT orders_product FOREIGN KEY (sku, region) REFERENCES shop.products(sku, region) ON UPDATE CASCADE;
--- simple
COMMENT ON CONSTRAINT orders_product ON shop.orders IS 'what was ordered';
--- simple {"startup": {"database": "restored", "application_name": "psql"}}
TABLE people ORDER BY id;
--- simple
TABLE shop.sales ORDER BY id;
--- simple
SELECT nextval('shop.orders_id_seq');
--- simple
SELECT indexdef FROM pg_indexes WHERE schemaname = 'shop' ORDER BY 1;
--- simple {"startup": {"application_name": "psql"}}
DROP DATABASE restored WITH (FORCE)
