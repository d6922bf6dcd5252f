/** The compiler changes the extensions of imports in the code, but not in the declarations. */
import { readFileSync, writeFileSync } from "node:fs";

/** `compiled` is the folder with the compiler's output. */
export function fixDeclarationImports(compiled: string): void {
  for (const file of new Bun.Glob("**/*.d.ts").scanSync({ cwd: compiled, absolute: true })) {
    writeFileSync(
      file,
      readFileSync(file, "utf8").replace(/((?:\bfrom |\bimport\(|^import )"\.[^"]*)\.ts"/gm, '$1.js"'),
    );
  }
}
