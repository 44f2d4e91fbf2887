#include "sql/corrections/interval_operators.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "base/strings.h"
#include "pgwire/calendar.h"
#include "sql/corrections/interval_arithmetic.h"
#include "sql/duckdb_scalar.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

static_assert(sizeof(Interval) == sizeof(duckdb_v2_interval_t));

// The interval is the right operand, and the overload with the other order is derived.
struct IntervalOperator {
  std::string_view names;
  std::string_view other;  // the type of the left operand
  std::string_view result;
  Status (*run)(const struct IntervalCall&);
  bool subtracts = false;
  bool commutes = false;
};

struct BoundIntervalCall {
  std::vector<std::tuple<idx_t, int32_t, int32_t, int64_t>> constants;  // with the argument's position
  bool is_utc = false;
  bool is_gregorian = true;
  bool refuses_zero = true;  // as a divisor

  bool operator==(const BoundIntervalCall&) const = default;
};

struct IntervalCall {
  const ScalarCall& call;
  duckdb_v2_vector_view other;
  duckdb_v2_vector_view intervals;
  bool subtracts = false;
  const BoundIntervalCall& bound;
};

Error interval_overflow() { return {kQueryInvalid, "interval out of range"}; }
Error timestamp_overflow() { return {kQueryInvalid, "timestamp out of range"}; }

// `compute` takes the other operand and the interval.
template <class Other, class Compute>
Status compute_intervals(const IntervalCall& in, Compute compute, bool divides = false) {
  Interval* results = STROM_TRY(in.call.results<Interval>());
  for (idx_t row = 0; row < in.call.rows; ++row) {
    const Other* other = cell_of<Other>(in.other, row);
    const Interval* interval = cell_of<Interval>(in.intervals, row);
    if (other == nullptr || interval == nullptr) {
      STROM_TRY(in.call.set_null(row));
      continue;
    }
    if constexpr (std::is_same_v<Other, double>) {
      if (divides && *other == 0) {
        if (in.bound.refuses_zero) return Error{kQueryInvalid, "Division by zero"};
        STROM_TRY(in.call.set_null(row));
        continue;
      }
    }
    const std::optional<Interval> result = compute(*other, *interval);
    if (!result) return interval_overflow();
    results[row] = *result;
  }
  return {};
}

Status add_intervals(const IntervalCall& in) {
  return compute_intervals<Interval>(in, [&](Interval left, Interval right) {
    const std::optional<Interval> step = in.subtracts ? negated(right) : right;
    return step ? sum_of(left, *step) : step;
  });
}

Status multiply_by_integers(const IntervalCall& in) {
  return compute_intervals<int64_t>(in, [](int64_t factor, Interval own) { return multiplied(own, factor); });
}

Status multiply_by_doubles(const IntervalCall& in) {
  return compute_intervals<double>(in, [](double factor, Interval own) { return scaled(own, factor, 1); });
}

Status divide_by_doubles(const IntervalCall& in) {
  const auto divide = [](double divisor, Interval own) { return scaled(own, 1, divisor); };
  return compute_intervals<double>(in, divide, true);
}

// Converts between instants and local times with DuckDB's own casts, and so with its rules for the zone.
Status convert_times(const ScalarCall& call, std::vector<int64_t>& times, bool to_local) {
  duckdb_v2_factory_handle factory = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(context_get_factory, call.context, &factory));
  const auto instant = STROM_TRY(duckdb_type(factory, "TIMESTAMPTZ"));
  const auto local = STROM_TRY(duckdb_type(factory, "TIMESTAMP"));
  const std::array types{instant.get(), local.get()};
  auto chunk = STROM_DUCKDB_OWNER(data_chunk);
  duckdb_v2_vector_handle from = nullptr;
  duckdb_v2_vector_handle to = nullptr;
  void* cells = nullptr;
  bool converted = false;
  STROM_TRY(STROM_DUCKDB_CALL(data_chunk_create, factory, types.data(), idx_t{2}, chunk.out()));
  STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, chunk.get(), idx_t{to_local ? 0U : 1U}, &from));
  STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, chunk.get(), idx_t{to_local ? 1U : 0U}, &to));
  STROM_TRY(STROM_DUCKDB_CALL(vector_set_size, from, idx_t{times.size()}));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_data_mutable, from, &cells));
  std::ranges::copy(times, static_cast<int64_t*>(cells));
  STROM_TRY(STROM_DUCKDB_CALL(vector_cast, factory, from, to, DUCKDB_V2_CAST_MODE_NORMAL, &converted,
                              static_cast<DuckdbErrorOut>(nullptr)));
  const duckdb_v2_vector_view view = STROM_TRY(view_of_vector(to));
  for (idx_t i = 0; i < times.size(); ++i) times[i] = *cell_of<int64_t>(view, i);
  return {};
}

// Adds the months or the days of each step in local time. A row without any keeps its instant, which its
// local time would not identify in a repeated hour.
Status add_calendar_part(const ScalarCall& call, bool is_zoned, const std::vector<Interval>& steps,
                         int32_t Interval::* part, int64_t* times) {
  std::vector<int64_t> moved;
  for (idx_t row = 0; row < call.rows; ++row) {
    if (steps[row].*part != 0) moved.push_back(times[row]);
  }
  if (moved.empty()) return {};
  if (is_zoned) STROM_TRY(convert_times(call, moved, true));
  const auto add = part == &Interval::months ? add_months : add_days;
  auto next = moved.begin();
  for (const Interval& step : steps) {
    if (step.*part == 0) continue;
    const std::optional<int64_t> time = add(*next, step.*part);
    if (!time) return timestamp_overflow();
    *next++ = *time;
  }
  if (is_zoned) STROM_TRY(convert_times(call, moved, false));
  next = moved.begin();
  for (idx_t row = 0; row < call.rows; ++row) {
    if (steps[row].*part != 0) times[row] = *next++;
  }
  return {};
}

std::optional<int64_t> time_of_cell(int64_t micros) { return micros; }
std::optional<int64_t> time_of_cell(int32_t days) {
  if (days == INT32_MAX || days == -INT32_MAX) return days > 0 ? INT64_MAX : -INT64_MAX;
  return add_days(0, days);
}

template <class Cell, bool kHasZone>
Status shift_times(const IntervalCall& in) {
  const ScalarCall& call = in.call;
  int64_t* times = STROM_TRY(call.results<int64_t>());
  std::vector<Interval> steps(call.rows);
  for (idx_t row = 0; row < call.rows; ++row) {
    const Cell* cell = cell_of<Cell>(in.other, row);
    const Interval* interval = cell_of<Interval>(in.intervals, row);
    times[row] = 0;
    if (cell == nullptr || interval == nullptr) {
      STROM_TRY(call.set_null(row));
      continue;
    }
    const std::optional<int64_t> time = time_of_cell(*cell);
    const std::optional<Interval> step = in.subtracts ? negated(*interval) : *interval;
    if (!time || !step) return timestamp_overflow();
    if (step->months != 0 && !in.bound.is_gregorian)
      return Error{kQueryInvalid,
                   "months can be added to a TIMESTAMPTZ only in the Gregorian calendar; run RESET Calendar"};
    times[row] = *time;
    steps[row] = *step;
  }
  STROM_TRY(add_calendar_part(call, kHasZone && !in.bound.is_utc, steps, &Interval::months, times));
  STROM_TRY(add_calendar_part(call, kHasZone && !in.bound.is_utc, steps, &Interval::days, times));
  for (idx_t row = 0; row < call.rows; ++row) {
    const std::optional<int64_t> time = add_micros(times[row], steps[row].micros);
    if (!time) return timestamp_overflow();
    times[row] = *time;
  }
  return {};
}

// TIME ignores months and days, so equally long intervals have the same effect on it.
constexpr IntervalOperator kIntervalOperators[] = {
    {"+ add", "DATE", "TIMESTAMP", shift_times<int32_t, false>, false, true},
    {"- subtract", "DATE", "TIMESTAMP", shift_times<int32_t, false>, true},
    {"+ add", "TIMESTAMP", "TIMESTAMP", shift_times<int64_t, false>, false, true},
    {"- subtract", "TIMESTAMP", "TIMESTAMP", shift_times<int64_t, false>, true},
    {"+", "TIMESTAMPTZ", "TIMESTAMPTZ", shift_times<int64_t, true>, false, true},
    {"-", "TIMESTAMPTZ", "TIMESTAMPTZ", shift_times<int64_t, true>, true},
    {"+ add", "INTERVAL", "INTERVAL", add_intervals},
    {"- subtract", "INTERVAL", "INTERVAL", add_intervals, true},
    {"* multiply", "BIGINT", "INTERVAL", multiply_by_integers, false, true},
    {"* multiply", "DOUBLE", "INTERVAL", multiply_by_doubles, false, true},
};
constexpr IntervalOperator kIntervalDivision{"/", "DOUBLE", "INTERVAL", divide_by_doubles};

Status bind_interval_call(const std::vector<std::string_view>& parameters,
                          duckdb_v2_function_bind_info_handle info,
                          duckdb_v2_scalar_function_bind_info_handle result,
                          duckdb_v2_context_handle context) {
  auto bound = std::make_unique<BoundIntervalCall>();
  for (idx_t i = 0; i < parameters.size(); ++i) {
    if (parameters[i] == "TIMESTAMPTZ") {
      bound->is_utc = STROM_TRY(setting_text(context, "TimeZone")) == "UTC";
      bound->is_gregorian = STROM_TRY(setting_text(context, "Calendar")) == "gregorian";
    }
    if (parameters[i] == "DOUBLE")
      bound->refuses_zero = STROM_TRY(setting_text(context, "error_on_division_by_zero")) == "true";
    auto value = STROM_DUCKDB_OWNER(value);
    duckdb_v2_interval_t own{};
    // These calls fail unless the argument is a constant other than NULL.
    if (parameters[i] == "INTERVAL" &&
        STROM_DUCKDB_CALL(function_bind_get_arg_value, info, i, value.out()).ok() &&
        STROM_DUCKDB_CALL(value_get_interval, value.get(), &own).ok())
      bound->constants.emplace_back(i, own.months, own.days, own.micros);
  }
  duckdb_v2_opaque data{bound.release(), [](void* own) { delete static_cast<BoundIntervalCall*>(own); },
                        [](void* one, void* other) {
                          return *static_cast<BoundIntervalCall*>(one) ==
                                 *static_cast<BoundIntervalCall*>(other);
                        }};
  return STROM_DUCKDB_CALL(scalar_function_bind_set_bind_data, result, &data);
}

Status register_interval_operator(duckdb_v2_connection_handle connection, const IntervalOperator& own,
                                  bool is_swapped) {
  std::vector<std::string_view> parameters{own.other, "INTERVAL"};
  if (is_swapped) std::ranges::reverse(parameters);
  const auto run = [&own, is_swapped](const ScalarCall& call) -> Status {
    const auto& bound =
        state_of<BoundIntervalCall>(STROM_DUCKDB(scalar_function_exec_get_bind_data), call.info);
    return own.run({call, STROM_TRY(view_of_vector(call.arguments[is_swapped ? 1 : 0])),
                    STROM_TRY(view_of_vector(call.arguments[is_swapped ? 0 : 1])), own.subtracts, bound});
  };
  for (const std::string_view name : split(own.names, ' ')) {
    STROM_TRY(register_scalar(connection, {.name = name,
                                           .parameters = {{"left", parameters[0]}, {"right", parameters[1]}},
                                           .result = own.result,
                                           .run = run,
                                           .bind = std::bind_front(bind_interval_call, parameters),
                                           .failure = DUCKDB_V2_ERROR_INPUT_OUT_OF_RANGE}));
  }
  return {};
}

// DuckDB's own least() and greatest() do not compare intervals by their length.
Status choose_intervals(int sign, const ScalarCall& call) {
  const auto length = [sign](const Interval& own) {
    return sign * ((__int128_t{own.months} * 30 + own.days) * pgwire::kDayMicros + own.micros);
  };
  duckdb_v2_factory_handle factory = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(context_get_factory, call.context, &factory));
  const auto type = STROM_TRY(duckdb_type(factory, "INTERVAL"));
  const std::vector types(call.arguments.size(), type.get());
  auto chunk = STROM_DUCKDB_OWNER(data_chunk);
  STROM_TRY(STROM_DUCKDB_CALL(data_chunk_create, factory, types.data(), idx_t{types.size()}, chunk.out()));
  std::vector<const Interval*> chosen(call.rows);
  for (idx_t i = 0; i < types.size(); ++i) {
    duckdb_v2_vector_handle intervals = nullptr;
    bool converted = false;
    STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, chunk.get(), i, &intervals));
    STROM_TRY(STROM_DUCKDB_CALL(vector_cast, factory, call.arguments[i], intervals,
                                DUCKDB_V2_CAST_MODE_NORMAL, &converted,
                                static_cast<DuckdbErrorOut>(nullptr)));
    const duckdb_v2_vector_view view = STROM_TRY(view_of_vector(intervals));
    for (idx_t row = 0; row < call.rows; ++row) {
      const Interval* own = cell_of<Interval>(view, row);
      if (own != nullptr && (chosen[row] == nullptr || length(*own) > length(*chosen[row])))
        chosen[row] = own;
    }
  }
  Interval* results = STROM_TRY(call.results<Interval>());
  for (idx_t row = 0; row < call.rows; ++row) {
    results[row] = chosen[row] != nullptr ? *chosen[row] : Interval();
    if (chosen[row] == nullptr) STROM_TRY(call.set_null(row));
  }
  return {};
}

}  // namespace

Status register_interval_operators(duckdb_v2_connection_handle connection) {
  // The other arguments may be literals, for which DuckDB prefers ANY.
  for (const auto& [first, second] :
       {std::pair{"INTERVAL", "INTERVAL"}, {"INTERVAL", "ANY"}, {"ANY", "INTERVAL"}}) {
    for (const int sign : {-1, 1}) {
      STROM_TRY(register_scalar(
          connection, {.name = sign < 0 ? "least" : "greatest",
                       .parameters = {{"first", first}, {"second", second}, {"others", "ANY", true}},
                       .result = "INTERVAL",
                       .run = std::bind_front(choose_intervals, sign),
                       .takes_nulls = true}));
    }
  }
  for (const IntervalOperator& own : kIntervalOperators) {
    STROM_TRY(register_interval_operator(connection, own, false));
    if (own.commutes) STROM_TRY(register_interval_operator(connection, own, true));
  }
  return register_interval_operator(connection, kIntervalDivision, true);
}

}  // namespace strom::sql
