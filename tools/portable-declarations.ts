/**
 * Rewrites the compiler's declaration files for older compilers. Those of the client and the test broker must compile
 * from TypeScript 4.9 on, which tests/system/package/ checks. The compiler has no option for that.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** What `lib.esnext.disposable.d.ts` declares from TypeScript 5.2 on. Equal declarations merge with it. */
const DISPOSAL = `declare global {
    interface SymbolConstructor {
        readonly asyncDispose: unique symbol;
    }
    interface AsyncDisposable {
        [Symbol.asyncDispose](): PromiseLike<void>;
    }
}
`;

/** `export type *` needs TypeScript 5.0. For a module without values, `export *` means the same. */
function withoutTypeStars(text: string, file: string): string {
  return text.replace(/^export type \* from "(.+)\.js";$/gm, (_, module: string) => {
    const target = join(dirname(file), `${module}.d.ts`);
    if (/^export declare /m.test(readFileSync(target, "utf8"))) {
      throw new Error(`${file} exports only the types of ${target}, which must therefore have no values`);
    }
    return `export * from "${module}.js";`;
  });
}

/** `compiled` is the folder with the compiler's output. */
export function makeDeclarationsPortable(compiled: string): void {
  for (const file of new Bun.Glob("**/*.d.ts").scanSync({ cwd: compiled, absolute: true })) {
    // The compiler changes the extensions of imports in the code, but not in the declarations.
    const imports = readFileSync(file, "utf8").replace(/((?:\bfrom |\bimport\(|^import )"\.[^"]*)\.ts"/gm, '$1.js"');
    const text = withoutTypeStars(imports, file);
    writeFileSync(file, /\[Symbol\.asyncDispose\]|\bAsyncDisposable\b/.test(text) ? text + DISPOSAL : text);
  }
}
