select id, name, born from public.people
