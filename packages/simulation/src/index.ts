export { History, type Operation } from './history/history.ts';
export { checkByRevisions } from './history/revision-check.ts';
export { checkKey } from './history/wing-gong.ts';
