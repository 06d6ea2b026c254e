{{ config(materialized='table') }}
select placed::date as day, sum(total) as revenue from {{ source('shop', 'orders') }} group by 1
