// Names for other packages of Berth. They are not part of the released interface.

export type { Loss, SurvivalServer } from './survival/lost-machines.ts';
export { type StackParts, stacksIn } from './survival/stack-parts.ts';
export { affectingNodes, stackSurvival } from './survival/stack-survival.ts';
