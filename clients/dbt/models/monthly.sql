{{ config(materialized='incremental', unique_key='month', incremental_strategy='merge') }}
select {{ date_trunc('month', 'placed') }} as month, sum(total) as revenue from {{ ref('ledger') }} group by 1
