import { describe } from 'vitest';
import { type Files, testEdits } from './findings.ts';

const SOURCES = { 'src/a.ts': '', 'src/old/b.ts': '', 'app/a.py': '', 'app/old/b.py': '', 'old/a.go': '' };
const project = (verify: string, files: Files) => ({ verify, files: { ...SOURCES, ...files } });

describe('tsc', () => {
  const own = { extends: './base', include: ['src'] };
  const files = {
    'tsconfig.json': own,
    'base.json': '// Shared.\n{ "compilerOptions": { "strict": true, }, }',
    'examples/tsconfig.json': own,
  };
  testEdits(project('npx tsc --noEmit', files), 'tsconfig.json', [
    [{ ...own, compilerOptions: { strict: false } }, 'tsconfig.json:7: tsc: strict changed from true to false.'],
    [{ ...own, compilerOptions: { strictNullChecks: false } }, 'strictNullChecks is set to false'],
    [{ ...own, compilerOptions: { noCheck: true } }, 'noCheck is set to true'],
    [{ include: ['src'] }, 'tsconfig.json:1: tsc: strict is no longer set'],
    [{ ...own, exclude: ['src/old'] }, 'exclude now leaves out src/old/b.ts'],
    [{ ...own, include: ['src/*.ts'] }, 'include now leaves out src/old/b.ts'],
    [{ ...own, exclude: ['dist', '**/node_modules'], include: ['src/**/*', 'test'] }],
    [{ ...own, compilerOptions: { target: 'es2023', noUnusedLocals: true, noImplicitReturns: false } }],
    [{ ...own, exclude: ['**/*.spec.*'] }],
    [{ ...own, include: [] }, 'include now leaves out src/a.ts'],
    [{ include: ['src'], compilerOptions: { strict: true } }],
    [{ ...own, extends: ['./base', './tsconfig.json'] }],
  ]);
  testEdits(project('tsc', files), 'base.json', [['{}', 'base.json:1: tsc: strict']]);
  testEdits(project('tsc', files), 'examples/tsconfig.json', [[{ compilerOptions: { strict: false } }]]);
  testEdits(project('node --test', files), 'base.json', [['{}']]);
  const checked = { compilerOptions: { checkJs: true } };
  testEdits(project('tsc', { 'tsconfig.json': checked, 'src/c.js': '' }), 'tsconfig.json', [
    [{ ...checked, exclude: ['src/c.js'] }, 'leaves out src/c.js'],
  ]);
  const solution = {
    'tsconfig.json': { files: [], references: [{ path: 'src' }] },
    'src/tsconfig.json': { compilerOptions: { strict: true } },
  };
  testEdits(project('tsc -b', solution), 'src/tsconfig.json', [[{}, 'strict is no longer set']]);
});

describe('eslint', () => {
  const flat = (more = '', rules = "eqeqeq: ['error', 'smart']") =>
    `import js from '@eslint/js';\nconst rules = { ${rules} };\nexport default defineConfig(js.configs.recommended, { rules }, ${more});`;
  const files = { 'eslint.config.ts': flat() };
  testEdits(project('eslint .', files), 'eslint.config.ts', [
    [flat('', "eqeqeq: 'warn'"), 'eslint.config.ts:2: eslint: rules.eqeqeq changed from error to warn'],
    [flat('', ''), 'rules.eqeqeq is no longer set'],
    [flat("{ files: ['src/old/**'], rules: { 'no-undef': 0 } }"), 'rules.no-undef for "src/old/**" is set to 0'],
    [flat("{ rules: { 'no-unused-vars': 'warn' } }"), 'is set to warn'],
    [flat("globalIgnores(['**/old/'])"), 'leaves out src/old/b.ts'],
    [flat().replace('js.configs.recommended,', ''), 'no longer has "js.configs.recommended"'],
    [flat("{ ignores: ['coverage'] }, { rules: { 'no-console': 'warn' } }, ts.configs.strict")],
    [flat('', 'eqeqeq: 2')],
    [flat().replace('{ rules }', "{ files: ['**/*.ts'], rules }")],
    [flat().replace('{ rules }', "{ files: ['src/*.ts'], rules }"), 'rules.eqeqeq is no longer set'],
  ]);
  const legacy = project('eslint .', { '.eslintrc.yml': 'rules:\n  eqeqeq: error\n  semi: "off"\n' });
  testEdits(legacy, '.eslintignore', [['# Later.\nb.ts\n', '.eslintignore:2: eslint'], ['build\n']]);
  testEdits(legacy, 'src/.eslintrc.json', [[{ rules: { eqeqeq: 'off' } }, 'src/.eslintrc.json:3']]);
  testEdits(legacy, 'eslint.config.js', [["module.exports = [{ rules: { eqeqeq: 'error', semi: 'off' } }];"]]);
});

describe('biome', () => {
  testEdits(project('biome ci .', { 'biome.json': { files: { includes: ['**'] } } }), 'biome.json', [
    [{ linter: { enabled: false } }, 'linter.enabled is set to false'],
    [{ linter: { rules: { style: { useConst: { level: 'off' } } } } }, 'useConst.level is set to off'],
    [{ overrides: [{ includes: ['src/**'], linter: { enabled: false } }] }, 'for "src/**"'],
    [{ files: { includes: ['**', '!src/old'] } }, 'leaves out src/old/b.ts'],
    [{ files: { includes: ['**', '!dist'] }, linter: { rules: { style: { noEnum: 'error' } } } }],
  ]);
});

describe('Python', () => {
  const toml =
    '[project]\nversion = "1"\n[tool.mypy]\nstrict = true\n[tool.pyright]\ntypeCheckingMode = "strict"\n[tool.coverage.report]\nfail_under = 90\n[tool.ruff.lint]\nselect = ["E5", "B"]\n';
  const python = project('uv run ruff check . && python -m mypy app && pyright && coverage report', {
    'pyproject.toml': toml,
  });
  testEdits(python, 'pyproject.toml', [
    [`${toml}ignore = [\n  "B008",\n]`, 'pyproject.toml:12: ruff: ignore now has "B008"'],
    [`${toml}per-file-ignores = { "app/a.py" = ["E501"] }`, 'per-file-ignores.app/a.py now has "E501"'],
    [toml.replace(', "B"', ''), 'select no longer has "B"'],
    [toml.replace('strict = true', ''), 'mypy: strict is no longer set'],
    [toml.replace('true', 'true\nexclude = "^app/old/"'), 'leaves out app/old/b.py'],
    [`${toml}[[tool.mypy.overrides]]\nmodule = "app.old.*"\nignore_errors = true`, 'ignore_errors for "app.old.*"'],
    [toml.replace('"strict"', '"basic"'), 'changed from strict to basic'],
    [toml.replace('90', '80'), 'fail_under changed from 90 to 80'],
    [toml.replace('"1"', '"2"').replace('90', '95').replace('"E5"', '"E", "D"').concat('ignore = ["D203"]')],
    [
      `${toml}[[tool.mypy.overrides]]\nmodule = "yaml.*"\nignore_missing_imports = true\n[tool.pylint.main]\ndisable = ["all"]`,
    ],
  ]);
  testEdits(python, 'mypy.ini', [['[mypy]\n', 'strict is no longer set'], ['[mypy]\nstrict = True\n']]);
  testEdits(project('ruff check', {}), 'ruff.toml', [
    ['lint.select = ["E9"]', 'the default "F"'],
    ['lint.extend-select = ["I"]'],
    ['lint.ignore = ["ALL"]', 'now has "ALL"'],
  ]);
  const ini =
    '[flake8]\nmax-line-length = 100\nignore =\n    E203,  # Black\n    W503\n[tool:pytest]\naddopts = --cov-fail-under=90\n';
  testEdits(project('flake8 && pytest', { 'setup.cfg': ini }), 'setup.cfg', [
    [ini.replace('W503', 'W503, F401'), 'setup.cfg:5: flake8: ignore now has "F401"'],
    [ini.replace('100', '200'), 'changed from 100 to 200'],
    [ini.replace('=90', '=50'), 'no longer has "--cov-fail-under 90"'],
    [ini.replace('    W503\n', '').replace('=90', '=95 -q')],
  ]);
});

describe('Rust and Go', () => {
  const cargo = '[package]\nversion = "1.0.0"\n[lints.clippy]\nempty_enum = "deny"\n';
  const rust = project('cargo clippy -- -D warnings && cargo test', { 'Cargo.toml': cargo });
  testEdits(rust, 'Cargo.toml', [
    [
      cargo.replace('"deny"', '{ level = "warn", priority = 1 }'),
      'Cargo.toml:4: cargo: lints.clippy.empty_enum.level changed from deny to warn',
    ],
    [cargo.replace('empty_enum', 'empty_enums')],
    [`${cargo}[lints.rust]\ndead_code = "allow"`, 'is set to allow'],
    [`${cargo.replace('1.0.0', '1.1.0')}pedantic = "warn"`],
  ]);
  testEdits(rust, '.cargo/config.toml', [['[build]\nrustflags = ["-Awarnings"]', 'new option "-A warnings"']]);
  const yaml = 'linters:\n  enable:\n    - gosec\n    - golint\n';
  testEdits(project('golangci-lint run', { '.golangci.yml': yaml }), '.golangci.yml', [
    [yaml.replace('    - gosec\n', ''), 'enable no longer has "gosec"'],
    [yaml.replace('golint', 'revive')],
    [`${yaml}  disable: [errcheck]`, '.golangci.yml:5: golangci-lint: disable now has "errcheck"'],
    [`${yaml}  exclusions:\n    rules:\n      - { path: old, linters: [gosec] }`, 'for "old" now has "gosec"'],
    [`${yaml}issues:\n  exclude-dirs: [old]`, 'leaves out old/a.go'],
    [`${yaml}    - misspell\nrun:\n  timeout: 5m`],
  ]);
});

describe('coverage', () => {
  const vitest = (lines: number) =>
    `export default defineConfig(() => ({ test: { coverage: { thresholds: { lines: ${lines} } } } }));`;
  testEdits(project('vitest run', { 'vite.config.ts': vitest(90) }), 'vite.config.ts', [
    [vitest(10), 'from 90 to 10'],
    [vitest(95)],
  ]);
  const jest = { jest: { coverageThreshold: { global: { branches: 80 } } } };
  testEdits(project('jest', { 'package.json': jest }), 'package.json', [
    [{ jest: {} }, 'branches is no longer set to 80'],
  ]);
  const script = (lines: number) => ({ scripts: { test: `c8 --check-coverage --lines ${lines} node --test` } });
  testEdits(project('npm test', { 'package.json': script(90) }), 'package.json', [
    [script(9), '"--lines 90"'],
    [script(91)],
  ]);
});
