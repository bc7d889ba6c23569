/**
 * The base URL of `count-prelude.sh`, and of the directories with the scripts of the kinds. The bundle copies these files,
 * and only servers read them.
 */
export const databaseScriptBase: string = import.meta.url;
