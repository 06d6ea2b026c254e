-- dbt 1.11.16: seed, views, tables, incremental models, a materialized view, a snapshot, tests, docs; all twice
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "create_corpus_marts"} */
create schema if not exists "marts"
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "seed.shop.regions"} */

    create table "corpus"."marts"."regions" ("region" integer,"name" text,"tax" float8,"opened" date,"active" boolean)
  
--- simple in a block

          insert into "corpus"."marts"."regions" ("region", "name", "tax", "opened", "active") values
          (1,'华东',0.13,'2020-01-01'::date,true),(2,'North, far',0.2,'2021-06-30'::date,false)
      
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

  create view "corpus"."marts"."purchases__dbt_tmp"
    
    
  as (
    select o.id, o.person, o.placed, o.total, r.name as region
from "corpus"."shop"."orders" o left join "corpus"."marts"."regions" r using (region)
  );
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */
alter table "corpus"."marts"."purchases__dbt_tmp" rename to "purchases"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

    
  
  comment on view "corpus"."marts"."purchases" is $dbt_comment_literal_block$Orders with their region's name$dbt_comment_literal_block$;

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'purchases'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

    
  
  
    
    
    comment on column "corpus"."marts"."purchases".person is $dbt_comment_literal_block$Who bought$dbt_comment_literal_block$;
  
    
    
    comment on column "corpus"."marts"."purchases".region is $dbt_comment_literal_block$$dbt_comment_literal_block$;
  

  
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */
drop view if exists "corpus"."marts"."purchases__dbt_backup" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

  
    

  create  table "corpus"."marts"."buyers__dbt_tmp"
  
  
    as
  
  (
    
select person, count(*) as orders, sum(total) as spent, 
        ((max(placed))::date - (min(placed))::date)
     as days
from "corpus"."marts"."purchases" group by 1
  );
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

    create unique index if not exists
  "def28498de53060e24649223d863fe52"
  on "corpus"."marts"."buyers__dbt_tmp" 
  (person)
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */
alter table "corpus"."marts"."buyers__dbt_tmp" rename to "buyers"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

        
            grant select on "corpus"."marts"."buyers" to public;
        
    
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */
drop table if exists "corpus"."marts"."buyers__dbt_backup" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

      
  
    

  create  table "corpus"."marts"."ledger"
  
  
    as
  
  (
    
select * from "corpus"."marts"."purchases"

  );
  
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'ledger'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

    
  
  
    
    
    comment on column "corpus"."marts"."ledger".id is $dbt_comment_literal_block$$dbt_comment_literal_block$;
  

  
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */

      
  
    

  create  table "corpus"."marts"."monthly"
  
  
    as
  
  (
    
select date_trunc('month', placed) as month, sum(total) as revenue from "corpus"."marts"."ledger" group by 1
  );
  
  
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */

        
    create materialized view if not exists "corpus"."marts"."regional" as 
select region, sum(total) as revenue from "corpus"."marts"."ledger" group by 1;

    
    
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */
drop materialized view if exists "corpus"."marts"."regional__dbt_backup" cascade
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */
drop materialized view if exists "corpus"."marts"."regional__dbt_tmp" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */
select * from (
        
    

    select *,
        md5(coalesce(cast(id as varchar ), '')
         || '|' || coalesce(cast(placed as varchar ), '')
        ) as dbt_scd_id,
        placed as dbt_updated_at,
        placed as dbt_valid_from,
        
  
  coalesce(nullif(placed, placed), null)
  as dbt_valid_to
from (
        select * from "corpus"."shop"."orders"
    ) sbq



    ) as __dbt_sbq
    where false
    limit 0

--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */
select * from (
        select now()::timestamp without time zone as dbt_snapshot_time
    ) as __dbt_sbq
    where false
    limit 0

--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */

      
  
    

  create  table "corpus"."marts"."history"
  
  
    as
  
  (
    
    

    select *,
        md5(coalesce(cast(id as varchar ), '')
         || '|' || coalesce(cast(placed as varchar ), '')
        ) as dbt_scd_id,
        placed as dbt_updated_at,
        placed as dbt_valid_from,
        
  
  coalesce(nullif(placed, placed), null)
  as dbt_valid_to
from (
        select * from "corpus"."shop"."orders"
    ) sbq



  );
  
  
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "create_corpus_marts_dbt_test__audit"} */
create schema if not exists "marts_dbt_test__audit"
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.accepted_values_purchases_region___.02dcd7f80a"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
    
  
    
    

with all_values as (

    select
        region as value_field,
        count(*) as n_records

    from "corpus"."marts"."purchases"
    group by region

)

select *
from all_values
where value_field not in (
    '华东'
)



  
  
      
    ) dbt_internal_test
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.not_null_ledger_id.aa3d202b63"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
    
  
    
    



select id
from "corpus"."marts"."ledger"
where id is null



  
  
      
    ) dbt_internal_test
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.not_null_purchases_region.e76e219504"} */

        
        
  
    

  create  table "corpus"."marts_dbt_test__audit"."not_null_purchases_region"
  
  
    as
  
  (
    
    
  
    
    



select *
from "corpus"."marts"."purchases"
where region is null



  
  
  );
  
    
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.not_null_purchases_region.e76e219504"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
        select *
        from "corpus"."marts_dbt_test__audit"."not_null_purchases_region"
    
      
    ) dbt_internal_test
--- simple
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.relationships_purchases_person__person__ref_buyers_.57997a63f3"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
    
  
    
    

with child as (
    select person as from_field
    from "corpus"."marts"."purchases"
    where person is not null
),

parent as (
    select person as to_field
    from "corpus"."marts"."buyers"
)

select
    from_field

from child
left join parent
    on child.from_field = parent.to_field

where parent.to_field is null



  
  
      
    ) dbt_internal_test
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.unique_ledger_id.2446bf0bd2"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
    
  
    
    

select
    id as unique_field,
    count(*) as n_records

from "corpus"."marts"."ledger"
where id is not null
group by id
having count(*) > 1



  
  
      
    ) dbt_internal_test
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.regions
--- simple in a block
COMMIT
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
SELECT * FROM marts.purchases
--- simple in a block {"session": 1}
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.buyers
--- simple in a block
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.ledger
--- simple in a block
COMMIT
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
SELECT * FROM marts.monthly
--- simple in a block {"session": 1}
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.regional
--- simple in a block
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.history
--- simple in a block
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
UPDATE shop.orders SET total = 8, placed = '2024-03-01' WHERE id = 2;
INSERT INTO shop.orders (person, placed, total) VALUES (3, '2024-03-02', 1.5)
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "seed.shop.regions"} */
truncate table "corpus"."marts"."regions"
--- simple in a block

          insert into "corpus"."marts"."regions" ("region", "name", "tax", "opened", "active") values
          (1,'华东',0.13,'2020-01-01'::date,true),(2,'North, far',0.2,'2021-06-30'::date,false)
      
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

  create view "corpus"."marts"."purchases__dbt_tmp"
    
    
  as (
    select o.id, o.person, o.placed, o.total, r.name as region
from "corpus"."shop"."orders" o left join "corpus"."marts"."regions" r using (region)
  );
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */
alter table "corpus"."marts"."purchases" rename to "purchases__dbt_backup"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */
alter table "corpus"."marts"."purchases__dbt_tmp" rename to "purchases"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

    
  
  comment on view "corpus"."marts"."purchases" is $dbt_comment_literal_block$Orders with their region's name$dbt_comment_literal_block$;

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'purchases'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

    
  
  
    
    
    comment on column "corpus"."marts"."purchases".person is $dbt_comment_literal_block$Who bought$dbt_comment_literal_block$;
  
    
    
    comment on column "corpus"."marts"."purchases".region is $dbt_comment_literal_block$$dbt_comment_literal_block$;
  

  
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */
drop view if exists "corpus"."marts"."purchases__dbt_backup" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

  
    

  create  table "corpus"."marts"."buyers__dbt_tmp"
  
  
    as
  
  (
    
select person, count(*) as orders, sum(total) as spent, 
        ((max(placed))::date - (min(placed))::date)
     as days
from "corpus"."marts"."purchases" group by 1
  );
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

    create unique index if not exists
  "72782a39ae62d1399cc9e5db7d44a4aa"
  on "corpus"."marts"."buyers__dbt_tmp" 
  (person)
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */
alter table "corpus"."marts"."buyers" rename to "buyers__dbt_backup"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */
alter table "corpus"."marts"."buyers__dbt_tmp" rename to "buyers"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

        
            grant select on "corpus"."marts"."buyers" to public;
        
    
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */
drop table if exists "corpus"."marts"."buyers__dbt_backup" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

    
  
    

  create temporary table "ledger__dbt_tmp091448679951"
  
  
    as
  
  (
    
select * from "corpus"."marts"."purchases"
 where placed > (select max(placed) from "corpus"."marts"."ledger") 
  );
  
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from INFORMATION_SCHEMA.columns
      where table_name = 'ledger__dbt_tmp091448679951'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'ledger'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

      
        
        
        delete from "corpus"."marts"."ledger" as DBT_INTERNAL_DEST
        where (id) in (
            select distinct id
            from "ledger__dbt_tmp091448679951" as DBT_INTERNAL_SOURCE
        );

    

    insert into "corpus"."marts"."ledger" ("id", "person", "placed", "total", "region")
    (
        select "id", "person", "placed", "total", "region"
        from "ledger__dbt_tmp091448679951"
    )
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'ledger'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

    
  
  
    
    
    comment on column "corpus"."marts"."ledger".id is $dbt_comment_literal_block$$dbt_comment_literal_block$;
  

  
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */

    
  
    

  create temporary table "monthly__dbt_tmp091451231643"
  
  
    as
  
  (
    
select date_trunc('month', placed) as month, sum(total) as revenue from "corpus"."marts"."ledger" group by 1
  );
  
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from INFORMATION_SCHEMA.columns
      where table_name = 'monthly__dbt_tmp091451231643'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'monthly'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */

      -- back compat for old kwarg name
  
  
        
            
            
            
            
        
    

    

    merge into "corpus"."marts"."monthly" as DBT_INTERNAL_DEST
        using "monthly__dbt_tmp091451231643" as DBT_INTERNAL_SOURCE
        on ((DBT_INTERNAL_SOURCE.month = DBT_INTERNAL_DEST.month))

    
    when matched then update set
        "month" = DBT_INTERNAL_SOURCE."month","revenue" = DBT_INTERNAL_SOURCE."revenue"
    

    when not matched then insert
        ("month", "revenue")
    values
        ("month", "revenue")


  
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */

    
    select
        i.relname                                   as name,
        m.amname                                    as method,
        ix.indisunique                              as "unique",
        array_to_string(array_agg(a.attname), ',')  as column_names
    from pg_index ix
    join pg_class i
        on i.oid = ix.indexrelid
    join pg_am m
        on m.oid=i.relam
    join pg_class t
        on t.oid = ix.indrelid
    join pg_namespace n
        on n.oid = t.relnamespace
    join pg_attribute a
        on a.attrelid = t.oid
        and a.attnum = ANY(ix.indkey)
    where t.relname = 'regional'
      and n.nspname = 'marts'
      and t.relkind in ('r', 'm')
    group by 1, 2, 3
    order by 1, 2, 3

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */

        
    refresh materialized view "corpus"."marts"."regional"

    
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */
drop materialized view if exists "corpus"."marts"."regional__dbt_backup" cascade
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */
drop materialized view if exists "corpus"."marts"."regional__dbt_tmp" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block {"differs": "rows of pg_namespace"}
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'history'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */

        
  
    

  create temporary table "history__dbt_tmp091457913085"
  
  
    as
  
  (
    
    
    with snapshot_query as (

        select * from "corpus"."shop"."orders"

    ),

    snapshotted_data as (

        select *, 
    
        id as dbt_unique_key
    

        from "corpus"."marts"."history"
        where
            
                dbt_valid_to is null
            

    ),

    insertions_source_data as (

        select *, 
    
        id as dbt_unique_key
    
,
            placed as dbt_updated_at,
            placed as dbt_valid_from,
            
  
  coalesce(nullif(placed, placed), null)
  as dbt_valid_to
,
            md5(coalesce(cast(id as varchar ), '')
         || '|' || coalesce(cast(placed as varchar ), '')
        ) as dbt_scd_id

        from snapshot_query
    ),

    updates_source_data as (

        select *, 
    
        id as dbt_unique_key
    
,
            placed as dbt_updated_at,
            placed as dbt_valid_from,
            placed as dbt_valid_to

        from snapshot_query
    ),

    insertions as (

        select
            'insert' as dbt_change_type,
            source_data.*

        from insertions_source_data as source_data
        left outer join snapshotted_data
            on 
    
        snapshotted_data.dbt_unique_key = source_data.dbt_unique_key
    

            where 
    
        snapshotted_data.dbt_unique_key is null
    

            or (
    
        snapshotted_data.dbt_unique_key is not null
    
 and (
               (snapshotted_data.dbt_valid_from < source_data.placed)
            )

        )

    ),

    updates as (

        select
            'update' as dbt_change_type,
            source_data.*,
            snapshotted_data.dbt_scd_id

        from updates_source_data as source_data
        join snapshotted_data
            on 
    
        snapshotted_data.dbt_unique_key = source_data.dbt_unique_key
    

        where (
            (snapshotted_data.dbt_valid_from < source_data.placed)
        )
    )

    select * from insertions
    union all
    select * from updates

  );
  
    
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from INFORMATION_SCHEMA.columns
      where table_name = 'history__dbt_tmp091457913085'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'history'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */
select * from (
        
    
    with snapshot_query as (

        select * from "corpus"."shop"."orders"

    ),

    snapshotted_data as (

        select *, 
    
        id as dbt_unique_key
    

        from "corpus"."marts"."history"
        where
            
                dbt_valid_to is null
            

    ),

    insertions_source_data as (

        select *, 
    
        id as dbt_unique_key
    
,
            placed as dbt_updated_at,
            placed as dbt_valid_from,
            
  
  coalesce(nullif(placed, placed), null)
  as dbt_valid_to
,
            md5(coalesce(cast(id as varchar ), '')
         || '|' || coalesce(cast(placed as varchar ), '')
        ) as dbt_scd_id

        from snapshot_query
    ),

    updates_source_data as (

        select *, 
    
        id as dbt_unique_key
    
,
            placed as dbt_updated_at,
            placed as dbt_valid_from,
            placed as dbt_valid_to

        from snapshot_query
    ),

    insertions as (

        select
            'insert' as dbt_change_type,
            source_data.*

        from insertions_source_data as source_data
        left outer join snapshotted_data
            on 
    
        snapshotted_data.dbt_unique_key = source_data.dbt_unique_key
    

            where 
    
        snapshotted_data.dbt_unique_key is null
    

            or (
    
        snapshotted_data.dbt_unique_key is not null
    
 and (
               (snapshotted_data.dbt_valid_from < source_data.placed)
            )

        )

    ),

    updates as (

        select
            'update' as dbt_change_type,
            source_data.*,
            snapshotted_data.dbt_scd_id

        from updates_source_data as source_data
        join snapshotted_data
            on 
    
        snapshotted_data.dbt_unique_key = source_data.dbt_unique_key
    

        where (
            (snapshotted_data.dbt_valid_from < source_data.placed)
        )
    )

    select * from insertions
    union all
    select * from updates

    ) as __dbt_sbq
    where false
    limit 0

--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */
select * from (
        select now()::timestamp without time zone as dbt_snapshot_time
    ) as __dbt_sbq
    where false
    limit 0

--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "snapshot.shop.history"} */

      update "corpus"."marts"."history"
    set dbt_valid_to = DBT_INTERNAL_SOURCE.dbt_valid_to
    from "history__dbt_tmp091457913085" as DBT_INTERNAL_SOURCE
    where DBT_INTERNAL_SOURCE.dbt_scd_id::text = "corpus"."marts"."history".dbt_scd_id::text
      and DBT_INTERNAL_SOURCE.dbt_change_type::text in ('update'::text, 'delete'::text)
      
        and "corpus"."marts"."history".dbt_valid_to is null;
      


    insert into "corpus"."marts"."history" ("id", "person", "sku", "region", "placed", "total", "note", "ref", "took", "dbt_updated_at", "dbt_valid_from", "dbt_valid_to", "dbt_scd_id")
    select DBT_INTERNAL_SOURCE."id",DBT_INTERNAL_SOURCE."person",DBT_INTERNAL_SOURCE."sku",DBT_INTERNAL_SOURCE."region",DBT_INTERNAL_SOURCE."placed",DBT_INTERNAL_SOURCE."total",DBT_INTERNAL_SOURCE."note",DBT_INTERNAL_SOURCE."ref",DBT_INTERNAL_SOURCE."took",DBT_INTERNAL_SOURCE."dbt_updated_at",DBT_INTERNAL_SOURCE."dbt_valid_from",DBT_INTERNAL_SOURCE."dbt_valid_to",DBT_INTERNAL_SOURCE."dbt_scd_id"
    from "history__dbt_tmp091457913085" as DBT_INTERNAL_SOURCE
    where DBT_INTERNAL_SOURCE.dbt_change_type::text = 'insert'::text;

  
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block {"differs": "rows of pg_namespace"}
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.accepted_values_purchases_region___.02dcd7f80a"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
    
  
    
    

with all_values as (

    select
        region as value_field,
        count(*) as n_records

    from "corpus"."marts"."purchases"
    group by region

)

select *
from all_values
where value_field not in (
    '华东'
)



  
  
      
    ) dbt_internal_test
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.not_null_ledger_id.aa3d202b63"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
    
  
    
    



select id
from "corpus"."marts"."ledger"
where id is null



  
  
      
    ) dbt_internal_test
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.not_null_purchases_region.e76e219504"} */
drop table if exists "corpus"."marts_dbt_test__audit"."not_null_purchases_region" cascade
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.not_null_purchases_region.e76e219504"} */

        
        
  
    

  create  table "corpus"."marts_dbt_test__audit"."not_null_purchases_region"
  
  
    as
  
  (
    
    
  
    
    



select *
from "corpus"."marts"."purchases"
where region is null



  
  
  );
  
    
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.not_null_purchases_region.e76e219504"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
        select *
        from "corpus"."marts_dbt_test__audit"."not_null_purchases_region"
    
      
    ) dbt_internal_test
--- simple
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.relationships_purchases_person__person__ref_buyers_.57997a63f3"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
    
  
    
    

with child as (
    select person as from_field
    from "corpus"."marts"."purchases"
    where person is not null
),

parent as (
    select person as to_field
    from "corpus"."marts"."buyers"
)

select
    from_field

from child
left join parent
    on child.from_field = parent.to_field

where parent.to_field is null



  
  
      
    ) dbt_internal_test
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "test.shop.unique_ledger_id.2446bf0bd2"} */

    
    select
      count(*) as failures,
      count(*) != 0 as should_warn,
      count(*) != 0 as should_error
    from (
      
    
  
    
    

select
    id as unique_field,
    count(*) as n_records

from "corpus"."marts"."ledger"
where id is not null
group by id
having count(*) > 1



  
  
      
    ) dbt_internal_test
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.regions
--- simple in a block
COMMIT
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
SELECT * FROM marts.purchases
--- simple in a block {"session": 1}
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.buyers
--- simple in a block
COMMIT
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
SELECT * FROM marts.ledger
--- simple in a block {"session": 1}
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.monthly
--- simple in a block
COMMIT
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
SELECT * FROM marts.regional
--- simple in a block {"session": 1}
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT * FROM marts.history
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block {"differs": "rows of pg_namespace"}
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus"} */

    select distinct nspname from pg_namespace
  
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

  create view "corpus"."marts"."purchases__dbt_tmp"
    
    
  as (
    select o.id, o.person, o.placed, o.total, r.name as region
from "corpus"."shop"."orders" o left join "corpus"."marts"."regions" r using (region)
  );
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */
alter table "corpus"."marts"."purchases" rename to "purchases__dbt_backup"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */
alter table "corpus"."marts"."purchases__dbt_tmp" rename to "purchases"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

    
  
  comment on view "corpus"."marts"."purchases" is $dbt_comment_literal_block$Orders with their region's name$dbt_comment_literal_block$;

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'purchases'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */

    
  
  
    
    
    comment on column "corpus"."marts"."purchases".person is $dbt_comment_literal_block$Who bought$dbt_comment_literal_block$;
  
    
    
    comment on column "corpus"."marts"."purchases".region is $dbt_comment_literal_block$$dbt_comment_literal_block$;
  

  
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.purchases"} */
drop view if exists "corpus"."marts"."purchases__dbt_backup" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

  
    

  create  table "corpus"."marts"."buyers__dbt_tmp"
  
  
    as
  
  (
    
select person, count(*) as orders, sum(total) as spent, 
        ((max(placed))::date - (min(placed))::date)
     as days
from "corpus"."marts"."purchases" group by 1
  );
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

    create unique index if not exists
  "9e0d2dbe87b6119ea9be4cba83d2d665"
  on "corpus"."marts"."buyers__dbt_tmp" 
  (person)
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */
alter table "corpus"."marts"."buyers" rename to "buyers__dbt_backup"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */
alter table "corpus"."marts"."buyers__dbt_tmp" rename to "buyers"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */

        
            grant select on "corpus"."marts"."buyers" to public;
        
    
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.buyers"} */
drop table if exists "corpus"."marts"."buyers__dbt_backup" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

      
  
    

  create  table "corpus"."marts"."ledger__dbt_tmp"
  
  
    as
  
  (
    
select * from "corpus"."marts"."purchases"

  );
  
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */
alter table "corpus"."marts"."ledger" rename to "ledger__dbt_backup"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */
alter table "corpus"."marts"."ledger__dbt_tmp" rename to "ledger"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

      select
          column_name,
          data_type,
          character_maximum_length,
          numeric_precision,
          numeric_scale

      from "corpus".INFORMATION_SCHEMA.columns
      where table_name = 'ledger'
        
        and table_schema = 'marts'
        
      order by ordinal_position

  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */

    
  
  
    
    
    comment on column "corpus"."marts"."ledger".id is $dbt_comment_literal_block$$dbt_comment_literal_block$;
  

  
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.ledger"} */
drop table if exists "corpus"."marts"."ledger__dbt_backup" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */

      
  
    

  create  table "corpus"."marts"."monthly__dbt_tmp"
  
  
    as
  
  (
    
select date_trunc('month', placed) as month, sum(total) as revenue from "corpus"."marts"."ledger" group by 1
  );
  
  
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */
alter table "corpus"."marts"."monthly" rename to "monthly__dbt_backup"
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */
alter table "corpus"."marts"."monthly__dbt_tmp" rename to "monthly"
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.monthly"} */
drop table if exists "corpus"."marts"."monthly__dbt_backup" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */

        
    create materialized view if not exists "corpus"."marts"."regional" as 
select region, sum(total) as revenue from "corpus"."marts"."ledger" group by 1;

    
    
--- simple in a block
COMMIT
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */
drop materialized view if exists "corpus"."marts"."regional__dbt_backup" cascade
--- simple
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "node_id": "model.shop.regional"} */
drop materialized view if exists "corpus"."marts"."regional__dbt_tmp" cascade
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
COMMIT
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "list_corpus_marts_dbt_test__audit"} */
select
      'corpus' as database,
      tablename as name,
      schemaname as schema,
      'table' as type
    from pg_tables
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      viewname as name,
      schemaname as schema,
      'view' as type
    from pg_views
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select
      'corpus' as database,
      matviewname as name,
      schemaname as schema,
      'materialized_view' as type
    from pg_matviews
    where schemaname ilike 'marts_dbt_test__audit'
    union all
    select distinct
     'corpus' as database,
     proname as name,
     ns.nspname as schema,
     'function' as type
    from pg_proc
     join pg_namespace as ns on pronamespace = ns.oid
    where ns.nspname ilike 'marts_dbt_test__audit'
  
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "master"} */
select distinct
        dependent_namespace.nspname as dependent_schema,
        dependent_class.relname as dependent_name,
        referenced_namespace.nspname as referenced_schema,
        referenced_class.relname as referenced_name

    -- Query for views: views are entries in pg_class with an entry in pg_rewrite, but we avoid
    -- a seq scan on pg_rewrite by leveraging the fact there is an "internal" row in pg_depend for
    -- the view...
    from pg_class as dependent_class
    join pg_namespace as dependent_namespace on dependent_namespace.oid = dependent_class.relnamespace
    join pg_depend as dependent_depend on dependent_depend.refobjid = dependent_class.oid
        and dependent_depend.classid = 'pg_rewrite'::regclass
        and dependent_depend.refclassid = 'pg_class'::regclass
        and dependent_depend.deptype = 'i'

    -- ... and via pg_depend (that has a row per column, hence the need for "distinct" above, and
    -- making sure to exclude the internal row to avoid a view appearing to depend on itself)...
    join pg_depend as joining_depend on joining_depend.objid = dependent_depend.objid
        and joining_depend.classid = 'pg_rewrite'::regclass
        and joining_depend.refclassid = 'pg_class'::regclass
        and joining_depend.refobjid != dependent_depend.refobjid

    -- ... we can find the tables they query from in pg_class, but excluding system tables. Note we
    -- don't need need to exclude _dependent_ system tables, because they only query from other
    -- system tables, and so are automatically excluded by excluding _referenced_ system tables
    join pg_class as referenced_class on referenced_class.oid = joining_depend.refobjid
    join pg_namespace as referenced_namespace on referenced_namespace.oid = referenced_class.relnamespace
        and referenced_namespace.nspname != 'information_schema'
        and referenced_namespace.nspname not like 'pg\_%'

    order by
        dependent_schema, dependent_name, referenced_schema, referenced_name;
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "dbt"}}
BEGIN
--- simple in a block {"differs": "value of column column_type"}
/* {"app": "dbt", "dbt_version": "1.11.16", "profile_name": "shop", "target_name": "test", "connection_name": "corpus.information_schema"} */

    
    

    select
        'corpus' as table_database,
        sch.nspname as table_schema,
        tbl.relname as table_name,
        case tbl.relkind
            when 'v' then 'VIEW'
            when 'm' then 'MATERIALIZED VIEW'
            else 'BASE TABLE'
        end as table_type,
        tbl_desc.description as table_comment,
        col.attname as column_name,
        col.attnum as column_index,
        pg_catalog.format_type(col.atttypid, col.atttypmod) as column_type,
        col_desc.description as column_comment,
        pg_get_userbyid(tbl.relowner) as table_owner

    from pg_catalog.pg_namespace sch
    join pg_catalog.pg_class tbl on tbl.relnamespace = sch.oid
    join pg_catalog.pg_attribute col on col.attrelid = tbl.oid
    left outer join pg_catalog.pg_description tbl_desc on (tbl_desc.objoid = tbl.oid and tbl_desc.objsubid = 0)
    left outer join pg_catalog.pg_description col_desc on (col_desc.objoid = tbl.oid and col_desc.objsubid = col.attnum)
    where ((upper(sch.nspname) = upper('marts') and
           upper(tbl.relname) = upper('history')) or (upper(sch.nspname) = upper('marts') and
           upper(tbl.relname) = upper('buyers')) or (upper(sch.nspname) = upper('shop') and
           upper(tbl.relname) = upper('orders')) or (upper(sch.nspname) = upper('marts') and
           upper(tbl.relname) = upper('ledger')) or (upper(sch.nspname) = upper('marts') and
           upper(tbl.relname) = upper('regional')) or (upper(sch.nspname) = upper('marts') and
           upper(tbl.relname) = upper('regions')) or (upper(sch.nspname) = upper('marts') and
           upper(tbl.relname) = upper('monthly')) or (upper(sch.nspname) = upper('marts_dbt_test__audit') and
           upper(tbl.relname) = upper('not_null_purchases_region')) or (upper(sch.nspname) = upper('marts') and
           upper(tbl.relname) = upper('purchases')))
      and not pg_is_other_temp_schema(sch.oid) -- not a temporary schema belonging to another session
      and tbl.relpersistence in ('p', 'u') -- [p]ermanent table or [u]nlogged table. Exclude [t]emporary tables
      and tbl.relkind in ('r', 'v', 'f', 'p', 'm') -- o[r]dinary table, [v]iew, [f]oreign table, [p]artitioned table, [m]aterialized view. Other values are [i]ndex, [S]equence, [c]omposite type, [t]OAST table
      and col.attnum > 0 -- negative numbers are used for system columns such as oid
      and not col.attisdropped -- column as not been dropped

    order by
        sch.nspname,
        tbl.relname,
        col.attnum
--- simple in a block
ROLLBACK
