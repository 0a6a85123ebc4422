# One object of each kind; with -e second=true, each with other values. Every task changes the
# device in the first run with either value, and none in the next.
- hosts: localhost
  gather_facts: false
  collections: [f5networks.f5_modules]
  vars:
    v: "{{ 1 if second | default(false) | bool else 0 }}"
  tasks:
    - bigip_partition:
        name: team
        description: "{{ ['first', 'second'][v | int] }}"
        provider: "{{ admin }}"
    - bigip_node:
        name: web1
        address: 10.1.0.5
        description: "{{ ['first', 'second'][v | int] }}"
        partition: team
        provider: "{{ manager }}"
    - bigip_monitor_http:
        name: health
        send: 'GET /healthz HTTP/1.0\r\n\r\n'
        receive: "200"
        interval: "{{ [2, 3][v | int] }}"
        timeout: 7
        partition: team
        provider: "{{ manager }}"
    - bigip_monitor_tcp:
        name: open
        interval: 1
        timeout: "{{ [4, 5][v | int] }}"
        partition: team
        provider: "{{ manager }}"
    - bigip_profile_fastl4:
        name: long
        idle_timeout: "{{ [3600, 7200][v | int] }}"
        partition: team
        provider: "{{ manager }}"
    - bigip_profile_tcp:
        name: patient
        parent: /Common/tcp
        idle_timeout: "{{ [600, 900][v | int] }}"
        partition: team
        provider: "{{ manager }}"
    - bigip_profile_persistence_src_addr:
        name: sticky
        parent: /Common/source_addr
        entry_timeout: "{{ [60, 120][v | int] }}"
        partition: team
        provider: "{{ manager }}"
    - bigip_irule:
        name: note
        module: ltm
        content: "when CLIENT_ACCEPTED { log local0. {{ ['first', 'second'][v | int] }} }"
        partition: team
        provider: "{{ manager }}"
    - bigip_pool:
        name: web
        monitors: [health, open]
        monitor_type: "{{ ['and_list', 'm_of_n'][v | int] }}"
        quorum: "{{ [omit, 1][v | int] }}"
        service_down_action: "{{ ['none', 'reset'][v | int] }}"
        reselect_tries: 2
        partition: team
        provider: "{{ manager }}"
    - bigip_pool_member:
        pool: web
        name: web1
        address: 10.1.0.5
        port: 8080
        state: "{{ ['present', 'disabled'][v | int] }}"
        partition: team
        provider: "{{ manager }}"
    - bigip_pool_member:
        pool: web
        address: fd00::5
        port: 8080
        state: "{{ ['present', 'forced_offline'][v | int] }}"
        partition: team
        provider: "{{ manager }}"
    # This module writes metadata, which a device refuses a manager.
    - bigip_virtual_server:
        name: web
        destination: 192.0.2.10
        port: "{{ [80, 443][v | int] }}"
        ip_protocol: tcp
        pool: web
        snat: "{{ ['Automap', 'None'][v | int] }}"
        profiles: "{{ [['/team/patient'], ['/team/patient', '/Common/http']][v | int] }}"
        default_persistence_profile: sticky
        irules: [note]
        partition: team
        provider: "{{ admin }}"
    - bigip_virtual_server:
        name: fast
        type: performance-l4
        destination: 192.0.2.10
        port: 53
        ip_protocol: udp
        pool: web
        profiles: [/team/long]
        state: "{{ ['present', 'disabled'][v | int] }}"
        partition: team
        provider: "{{ admin }}"
