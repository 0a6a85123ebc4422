# Deletes what present.yml creates. A member takes its node with it; a pool leaves its members' nodes.
- hosts: localhost
  gather_facts: false
  collections: [f5networks.f5_modules]
  tasks:
    - bigip_virtual_server: {name: web, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_virtual_server: {name: fast, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_pool_member: {pool: web, name: web1, address: 10.1.0.5, port: 8080, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_pool: {name: web, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_node: {name: "fd00::5", partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_irule: {name: note, module: ltm, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_profile_persistence_src_addr: {name: sticky, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_profile_tcp: {name: patient, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_profile_fastl4: {name: long, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_monitor_tcp: {name: open, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_monitor_http: {name: health, partition: team, state: absent, provider: "{{ manager }}"}
    - bigip_partition: {name: team, state: absent, provider: "{{ admin }}"}
