{{ config(materialized='table') }}
select region, sum(stock) as stock from shop.products group by 1
