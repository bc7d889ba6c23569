// What `berth --help` and `berth get` need. The index also loads every kind of `@berth/api`.
export { discover, pathOf, qualifiedName, selectionsOf } from './resources.ts';
