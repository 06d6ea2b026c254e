{{ config(materialized='incremental', unique_key='id') }}
select id, total from {{ source('shop', 'orders') }} where note = 'gift'
