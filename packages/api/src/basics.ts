// What `berth --help` and `berth get` need. In a checkout, the index takes half of their time, because it loads every kind.
export { providerIdError, removeAfterError } from './annotation/node-removal.ts';
export { wakingAutoscaler } from './autoscaling/scale-to-zero.ts';
export { offlineStartMinutesMin } from './core/v1/topology-labels.ts';
export { statusReasons } from './errors/status-reason.ts';
export { releaseVersion, versionHeader, versionRefusal } from './features/minimum-version.ts';
export { ApiFailure, noneIfForbidden } from './json-client.ts';
export { parseExactJson } from './schema/int64.ts';
export { parseDurationMs } from './text/duration.ts';
export { parseTime } from './text/time.ts';
export { decodeYamlText, readYaml } from './yaml/yaml-document.ts';
export { formatYaml } from './yaml/yaml-writer.ts';
