#include "etcd/store/settings.hpp"

#include <algorithm>

#include "etcd/store/records.hpp"

namespace paxledger::etcd {

bool Settings::has_alarm(AlarmType type) const {
  const auto first = alarms.lower_bound({type, 0});
  return first != alarms.end() && first->first == type;
}

const Settings::User* Settings::find_user(std::string_view name) const {
  const auto found = users.find(name);
  return found == users.end() ? nullptr : &found->second;
}

bool Settings::has_role(std::string_view user, std::string_view role) const {
  const User* const found = find_user(user);
  return found != nullptr && found->roles.contains(role);
}

bool Settings::add_user(std::string_view record) {
  std::string_view name;
  std::string_view options;
  User user;
  const auto take = [&](std::uint64_t field, std::uint64_t /*number*/, std::string_view bytes) {
    if (field == 1) name = bytes;
    if (field == 2) user.password_hash = bytes;
    if (field == 3) user.roles.emplace(bytes);
    if (field == 4) options = bytes;
  };
  const auto take_option = [&](std::uint64_t field, std::uint64_t number, std::string_view) {
    if (field == 1) user.no_password = number != 0;
  };
  return read_record(record, take) && read_record(options, take_option) && !name.empty() &&
         users.emplace(name, std::move(user)).second;
}

bool Settings::add_role(std::string_view record) {
  std::string_view name;
  Role role;
  bool is_whole = true;
  const auto take_part = [&](std::uint64_t field, std::uint64_t number, std::string_view bytes) {
    if (field == 1) role.back().type = static_cast<Permission::Type>(number);
    if (field == 2) role.back().key = bytes;
    if (field == 3) role.back().range_end = bytes;
  };
  const auto take = [&](std::uint64_t field, std::uint64_t /*number*/, std::string_view bytes) {
    if (field == 1) name = bytes;
    if (field != 2) return;
    role.emplace_back();
    is_whole &= read_record(bytes, take_part);
  };
  if (!read_record(record, take) || !is_whole || name.empty()) return false;
  std::ranges::stable_sort(role, {}, &Permission::key);
  return roles.emplace(name, std::move(role)).second;
}

std::optional<Settings> Settings::parse(std::string_view bytes) {
  Settings settings;
  bool is_whole = true;
  const auto take = [&](std::uint64_t field, std::uint64_t number, std::string_view record) {
    if (field == 1) settings.revision = number;
    if (field == 2) settings.enabled_at = number;
    if (field == 3) is_whole &= settings.add_user(record);
    if (field == 4) is_whole &= settings.add_role(record);
    if (field != 5) return;
    AlarmMember alarm;
    is_whole &= read_record(record, [&](std::uint64_t part, std::uint64_t value, std::string_view) {
      if (part == 1) alarm.member_id = value;
      if (part == 2) alarm.alarm = static_cast<AlarmType>(value);
    });
    settings.alarms.emplace(alarm.alarm, alarm.member_id);
  };
  if (!read_record(bytes, take) || !is_whole) return std::nullopt;
  return settings;
}

std::string Settings::record_of(std::string_view name, const User& user) {
  RecordWriter out;
  out.text(1, name).text(2, user.password_hash);
  for (const std::string& role : user.roles) out.text(3, role);
  // etcd 3.5.0 to 3.5.7 crash when they change the password of a user without options.
  return out.message(4, RecordWriter().number(1, user.no_password ? 1 : 0).bytes).bytes;
}

std::string Settings::record_of(std::string_view name, const Role& role) {
  RecordWriter out;
  out.text(1, name);
  for (const Permission& each : role) {
    const auto type = static_cast<std::uint64_t>(each.type);
    out.text(2, RecordWriter().number(1, type).text(2, each.key).text(3, each.range_end).bytes);
  }
  return out.bytes;
}

std::string Settings::encode() const {
  RecordWriter out;
  out.number(1, revision).number(2, enabled_at);
  for (const auto& [name, user] : users) out.text(3, record_of(name, user));
  for (const auto& [name, role] : roles) out.text(4, record_of(name, role));
  for (const auto& [type, member] : alarms) {
    out.text(5, RecordWriter().number(1, member).number(2, static_cast<std::uint64_t>(type)).bytes);
  }
  return out.bytes;
}

}  // namespace paxledger::etcd
