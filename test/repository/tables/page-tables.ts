import { annotationTables } from './annotation-tables.ts';
import { apiTables } from './api-tables.ts';
import { commandTables } from './command-tables.ts';
import { endpointTables } from './endpoint-tables.ts';
import { errorTables } from './error-tables.ts';
import { featureTables } from './feature-tables.ts';
import { healthTables } from './health-tables.ts';
import { ingressTables } from './ingress-tables.ts';
import { limitTables } from './limit-tables.ts';
import { metricTables } from './metric-tables.ts';
import type { TableSource } from './page-rows.ts';
import { settingsTables } from './settings-tables.ts';
import { stackTables } from './stack-tables.ts';

/** Every table in the manual that is generated from the code. */
export const pageTables: readonly TableSource[] = [
  ...annotationTables,
  ...apiTables,
  ...commandTables,
  ...endpointTables,
  ...errorTables,
  ...featureTables,
  ...healthTables,
  ...ingressTables,
  ...limitTables,
  ...metricTables,
  ...settingsTables,
  ...stackTables,
];
