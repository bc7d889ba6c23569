/** With the compile cache, the threads and processes that a test spawns start three times as fast. */
process.env['NODE_COMPILE_CACHE'] ??= new URL('../../../node_modules/.cache/berth', import.meta.url).pathname;
