import { containerCases } from './cases/containers.ts';
import { lifecycleCases } from './cases/lifecycle.ts';
import { mediaCases } from './cases/media-applications.ts';
import { networkCases } from './cases/networks.ts';
import { platformCases } from './cases/platforms.ts';
import { updateCases } from './cases/updates.ts';
import { webCases } from './cases/web-applications.ts';
import type { ComparisonCase } from './comparison.ts';

export const allCases: readonly ComparisonCase[] = [
  ...[lifecycleCases, updateCases, networkCases, containerCases],
  ...[mediaCases, webCases, platformCases],
].flat();
