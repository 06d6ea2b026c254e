{{ config(materialized='table') }}
select feels::text as mood, count(*) as people from public.people group by 1
