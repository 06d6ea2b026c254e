{{ config(materialized='table') }}
select id, unnest(tags) as tag from public.people
