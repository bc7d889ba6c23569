// Requires: root, postgres, mariadbd, sqlite3

import { testGeneratedMigrations } from '../../comparison/generated-migrations.ts';

testGeneratedMigrations(100);
