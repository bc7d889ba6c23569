export function requirementsOf(file: string): readonly string[];
export function ensureRequirements(files: readonly string[]): Promise<void>;
export function hasRandomCases(file: string): boolean;
