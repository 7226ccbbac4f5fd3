// esbuild splits a bundle only into ES modules, but V8's code cache is available only for scripts.
import { transform } from 'esbuild';

/** The last statement of a module that esbuild has made. */
const EXPORT_LIST = /\bexport\s*\{([\w$,\s]*)\};\s*$/;

/**
 * Converts one output file of esbuild to the function that `runtime/loader.js` calls.
 *
 * @param {string} moduleText
 * @param {import('esbuild').TransformOptions} options
 * @throws Error for a top-level `await`
 */
export async function toChunk(moduleText, options) {
  const { code } = await transform(moduleText.replace(EXPORT_LIST, assignExports), {
    ...options,
    format: 'cjs',
    // Becomes `require`: a cached script cannot call `import()`.
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': '$chunk.url' },
  });
  return `(function($chunk,module,require){"use strict";${code}})\n`;
}

/**
 * Getters keep the bindings live. Those that esbuild would make share one function, which V8 cannot inline, and it keeps
 * an object with getters in its fast representation only as a prototype.
 */
function assignExports(_statement, list) {
  const getters = [...list.matchAll(/([\w$]+)(?:\s+as\s+([\w$]+))?/g)].map(
    ([, local, exported = local]) => `get ${exported}(){return ${local}}`,
  );
  return `$chunk.exports={__esModule:true,__proto__:{${getters}}};`;
}
