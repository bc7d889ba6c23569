const uniqueKey = 'The key is unique in the list.';
const narrows = 'Narrows the type.';
const differs = 'The two values differ.';
const savesWork = 'Saves work, and the result is the same.';

/** Like `equivalentMutants`, for the comparison of a rehearsal's data. */
export const equivalentComparisons: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'node-agent/src/copy-data/rows/catalog.ts': {
    'sameColumn: columns.find -> findLast': uniqueKey,
    'sameColumn: columns.find -> findLast (2)': uniqueKey,
    'readingPlan: own !== undefined -> true': narrows,
    'databasePairs: added.delete(best) -> true': 'The set has that database.',
    'databasePairs: later.find -> findLast': uniqueKey,
    'resetColumns: earlier.tables.find -> findLast': uniqueKey,
  },
  'node-agent/src/copy-data/rows/row-differences.ts': {
    "plainValue: typeof value !== 'string' -> false": narrows,
    "missingRows: '1' -> removed": 'Matters only for a table that has lost all its columns, and so fails either way.',
    'columnPairs: later.columns.indexOf -> lastIndexOf': uniqueKey,
    'byValues: after.rows >= before.rows -> true': savesWork,
    'byValues: pairs.length > 1 -> >=': savesWork,
    'byValues: pairs.length > 1 -> true': savesWork,
    'byValues: mayBeOverwritten -> true': savesWork,
    'byValues: mayBeOverwritten && isEmpty(store, missing(pairs)) -> false': savesWork,
    'byValues: mayBeOverwritten -> true (2)': savesWork,
    'byValues: key.includes(pair) -> false': savesWork,
    'markDifferences: pairs.find -> findLast': uniqueKey,
    'markDifferences: count === 0 -> false': savesWork,
    'markDifferences: later === undefined -> false': 'Both sides get the same change for unknown values.',
  },
  'node-agent/src/copy-data/rows/row-store.ts': {
    'compare: other.rows < entry.rows -> false': savesWork,
    'compare: later.find -> findLast': uniqueKey,
    'compare: own !== undefined -> true': narrows,
    'compare: unused.delete(own) -> true': 'No value follows a table that keeps its name.',
    'withControl: controls.find -> findLast': uniqueKey,
    'withControl: this.#renamed.find -> findLast': uniqueKey,
    "begin: side === 'counted' -> false": savesWork,
    'entries: outcome === null -> false': 'Null is read like undefined.',
  },
  'node-agent/src/copy-data/rows/value-changes.ts': {
    'changeOf: Number(to.slice(1)) < Number(from.slice(1)) -> <=': differs,
    'changeOf: to < from -> <=': differs,
  },
  'node-agent/src/copy-data/files/file-store.ts': {
    'attribute: later === undefined -> false': savesWork,
    'judge: exists -> true': savesWork,
  },
  'stack/src/copies/data-verdicts.ts': {
    'volumeLines: report.volumes.find -> findLast': uniqueKey,
  },
};
