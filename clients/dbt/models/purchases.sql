select o.id, o.person, o.placed, o.total, r.name as region
from {{ source('shop', 'orders') }} o left join {{ ref('regions') }} r using (region)
