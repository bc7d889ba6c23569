// What `berth --help` and `berth get` need. The index also loads every kind of `@berth/api`.
export { ApiFailure, noneIfForbidden } from './json-client.ts';
export { discover, pathOf, qualifiedName, selectionsOf } from './resources.ts';
