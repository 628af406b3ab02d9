/** Finds the statements of submitted code that start an async function and drop its promise, as `main();` does. */
import type { CallExpression, Expression, Statement } from 'acorn';

const CHAINED = /^(then|catch|finally)$/;

/** Returns the calls of those statements, in their order. It does not look into functions or loops. */
export function droppedPromises(statements: readonly Statement[]): readonly CallExpression[] {
  const asyncNames = new Set(statements.flatMap(asyncFunctionsOf));
  const givesPromise = ({ callee, arguments: [first] }: CallExpression): boolean => {
    if (callee.type === 'Identifier') return asyncNames.has(callee.name);
    if (callee.type !== 'MemberExpression') return isAsync(callee);
    const method = callee.property.type === 'Identifier' ? callee.property.name : '';
    return CHAINED.test(method) || (method === 'map' && isAsync(first));
  };
  return statements.flatMap(unnested).flatMap((statement) => {
    const call = statement.type === 'ExpressionStatement' && withoutVoid(statement.expression);
    return call && call.type === 'CallExpression' && givesPromise(call) ? [call] : [];
  });
}

function unnested(statement: Statement | null | undefined): readonly Statement[] {
  if (statement?.type === 'BlockStatement') return statement.body.flatMap(unnested);
  if (statement?.type === 'TryStatement') return unnested(statement.block);
  if (statement?.type === 'IfStatement')
    return [statement.consequent, statement.alternate].flatMap(unnested);
  return statement ? [statement] : [];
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
