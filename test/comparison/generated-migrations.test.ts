// Requires: root, postgres, mariadbd, sqlite3

import { testGeneratedMigrations } from './generated-migrations.ts';

testGeneratedMigrations(10);
