import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { readDurations, recordedFile } from './durations.ts';

/**
 * Starts the longest files of each project first, so that no core is idle at its end. Files without a recorded duration
 * come before all others. The projects stay apart, because a worker that changes its project loads all modules again.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const durations = readDurations(recordedFile);
    const secondsOf = ({ moduleId }: TestSpecification): number =>
      durations[relative(this.ctx.config.root, moduleId)] ?? Number.MAX_VALUE;
    const byProject = Map.groupBy(await super.sort(files), ({ project }) => project);
    return [...byProject.values()].flatMap((own) => own.sort((left, right) => secondsOf(right) - secondsOf(left)));
  }
}
