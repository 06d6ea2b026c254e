{{ config(materialized='table', indexes=[{'columns': ['person'], 'unique': true}], grants={'select': ['public']}) }}
select person, count(*) as orders, sum(total) as spent, {{ datediff('min(placed)', 'max(placed)', 'day') }} as days
from {{ ref('purchases') }} group by 1
