// Two macros that pass the error of a Result on to the caller.
#pragma once

#include <utility>

#include "base/result.hpp"

// Returns from the calling function if the expression gives an error.
#define RETURN_IF_ERROR(...) PAXLEDGER_CHECK_RESULT(return, __VA_ARGS__)

// Declares the variable `name` with the value of the expression, or returns its error.
#define ASSIGN_OR_RETURN(name, ...) PAXLEDGER_TAKE_RESULT(return, name, __VA_ARGS__)

// Coroutines use these two instead.
#define CO_RETURN_IF_ERROR(...) PAXLEDGER_CHECK_RESULT(co_return, __VA_ARGS__)
#define CO_ASSIGN_OR_RETURN(name, ...) PAXLEDGER_TAKE_RESULT(co_return, name, __VA_ARGS__)

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are a keyword and a name.
#define PAXLEDGER_CHECK_RESULT(leave, ...)             \
  do {                                                 \
    const auto checked_result = __VA_ARGS__;           \
    if (!checked_result) leave checked_result.error(); \
  } while (false)

#define PAXLEDGER_TAKE_RESULT(leave, name, ...)    \
  auto name##_result = __VA_ARGS__;                \
  if (!name##_result) leave name##_result.error(); \
  auto name = std::move(*name##_result)
// NOLINTEND(bugprone-macro-parentheses)
