select sku, title from shop.products
