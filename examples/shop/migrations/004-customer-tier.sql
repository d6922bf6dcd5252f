-- As Django adds a column: the default only fills the existing rows.
ALTER TABLE customers ADD tier text DEFAULT 'basic';
ALTER TABLE customers ALTER tier DROP DEFAULT;
