import js from '@eslint/js';
import globals from 'globals';
import tseslint from 'typescript-eslint';

// A time that has passed, such as `tookMs` or `performance.now() - startMs`, where an assertion wants it to be small.
const CLOCK = `CallExpression:matches([callee.object.name='performance'], [callee.name='monotonicMs'])`;
const TIME = `:matches(${CLOCK}, Identifier[name=/[a-z]Ms$/])`;
const limitOn = (time) => ({
  selector: `CallExpression[callee.object.name='assert'] BinaryExpression[operator=/^</] > .left:matches(${time}, :has(${time}))`,
  message: 'State a limit in real time with assertWithin, in a test with "[real time]" in its name.',
});

// node:test filters a test by its own name before it has seen its subtests.
const TIMED_SUBTEST = {
  selector: `CallExpression[callee.property.name='test'] > :first-child:matches([value=/\\[real time]/], :has(TemplateElement[value.raw=/\\[real time]/]))`,
  message: 'This subtest would run in neither lane: put "[real time]" into the name of its test.',
};

export default tseslint.config(
  { ignores: ['dist/', 'node_modules/', '.cache/'] },
  js.configs.recommended,
  {
    files: ['src/**/*.ts', 'packaging/**/*.ts'],
    extends: [tseslint.configs.strictTypeChecked],
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowBoolean: false, allowNullish: false },
      ],
      '@typescript-eslint/switch-exhaustiveness-check': 'error',
      '@typescript-eslint/strict-boolean-expressions': 'off',
      '@typescript-eslint/consistent-type-imports': 'error',
    },
  },
  // Tests have no types, so the linter finds their wrong names.
  {
    files: ['test/**/*.ts', '**/*.mjs', '**/*.cjs', '**/*.js'],
    languageOptions: { parser: tseslint.parser, globals: globals.node },
  },
  // The lanes of test/run.sh: see test/support/real-time.ts. Most times in unit tests come from a fake clock.
  {
    files: ['test/unit/**/*.ts'],
    rules: { 'no-restricted-syntax': ['error', limitOn(CLOCK), TIMED_SUBTEST] },
  },
  {
    files: ['test/{integration,conformance}/**/*.ts'],
    rules: { 'no-restricted-syntax': ['error', limitOn(TIME), TIMED_SUBTEST] },
  },
);
