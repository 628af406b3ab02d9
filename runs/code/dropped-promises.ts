/** Finds the statements of submitted code that start an async function and drop its promise, as `main();` does. */
import type { CallExpression, Expression, Statement } from 'acorn';

const CHAINED = /^(then|catch|finally)$/;

/** Returns the calls of those statements, in their order. Only the top level of the code is read. */
export function droppedPromises(statements: readonly Statement[]): readonly CallExpression[] {
  const asyncNames = new Set(statements.flatMap(asyncFunctionsOf));
  const givesPromise = ({ callee }: CallExpression): boolean => {
    if (callee.type === 'Identifier') return asyncNames.has(callee.name);
    if (callee.type !== 'MemberExpression') return isAsync(callee);
    return callee.property.type === 'Identifier' && CHAINED.test(callee.property.name);
  };
  return statements.flatMap((statement) => {
    const call = statement.type === 'ExpressionStatement' && withoutVoid(statement.expression);
    return call && call.type === 'CallExpression' && givesPromise(call) ? [call] : [];
  });
}

const isAsync = (node: object | null | undefined): boolean => Object(node).async === true;

const withoutVoid = (expression: Expression): Expression =>
  expression.type === 'UnaryExpression' && expression.operator === 'void'
    ? expression.argument
    : expression;

function asyncFunctionsOf(statement: Statement): readonly string[] {
  if (statement.type === 'FunctionDeclaration') return statement.async ? [statement.id.name] : [];
  if (statement.type !== 'VariableDeclaration') return [];
  return statement.declarations.flatMap(({ id, init }) =>
    id.type === 'Identifier' && isAsync(init) ? [id.name] : [],
  );
}
