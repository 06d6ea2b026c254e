{{ config(materialized='materialized_view') }}
select region, sum(total) as revenue from {{ ref('ledger') }} group by 1
