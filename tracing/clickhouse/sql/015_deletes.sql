-- By default, the server rejects DELETE FROM on a table with projections. Rebuilding them keeps the totals correct.

ALTER TABLE {{.DB}}.messages {{.OnCluster}} MODIFY SETTING lightweight_mutation_projection_mode = 'rebuild';

ALTER TABLE {{.DB}}.deliveries {{.OnCluster}} MODIFY SETTING lightweight_mutation_projection_mode = 'rebuild';

ALTER TABLE {{.DB}}.settlements {{.OnCluster}} MODIFY SETTING lightweight_mutation_projection_mode = 'rebuild';
