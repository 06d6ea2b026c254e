select id, person, total from {{ source('shop', 'orders') }}
