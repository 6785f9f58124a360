-- The CRC-32 of the stored body with its top bit set, or 0 in rows of earlier versions. Checksums do not compress.

ALTER TABLE {{.DB}}.messages {{.OnCluster}}
    ADD COLUMN IF NOT EXISTS body_sum UInt32 CODEC(NONE);
